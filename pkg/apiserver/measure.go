package apiserver

import (
	"bytes"

	"go.opendefense.cloud/krop/pkg/registry/footprint"
)

// measured is how large an object is.
type measured struct {
	// size in bytes, without white space and without what clients only send back: status and managedFields.
	size int
	// values is the number of fields, elements and containers, about.
	values int
	depth  int
}

// measure scans an object in JSON, without the memory and time that decoding takes. A patch of operations has no size, since it may
// be larger than what it makes.
func measure(text []byte) (m measured) {
	isPatch := bytes.HasPrefix(bytes.TrimLeft(text, " \t\n\r"), []byte("["))
	depth, skipped := 0, 0     // skipped is the depth of the field that isn't counted; 0 if all are
	var last, container []byte // the last string, and the key of the container at depth 2
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch c {
		case ' ', '\t', '\n', '\r':
			continue
		case '"':
			end := footprint.EndOfString(text, i)
			last = text[i+1 : end]
			if skipped == 0 {
				m.size += end - i
			}
			i = end
		case '{', '[':
			if depth == 1 {
				container = last
			}
			depth++
			m.depth = max(m.depth, depth)
		case '}', ']', ',':
			if skipped == depth {
				skipped = 0
			}
			if c != ',' {
				depth--
			}
		case ':':
			if skipped == 0 && sentBack(depth, container, last) {
				skipped = depth
			}
		}
		if skipped > 0 {
			continue
		}
		m.size++
		if c == '{' || c == '[' || c == ',' {
			m.values++
		}
	}
	if isPatch {
		m.size = 0
	}
	return m
}

// sentBack says whether a field is one that clients only send back.
func sentBack(depth int, container, key []byte) bool {
	return depth == 1 && string(key) == "status" ||
		depth == 2 && string(key) == "managedFields" && string(container) == "metadata"
}
