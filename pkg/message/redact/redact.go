// Package redact hides the values of Secrets in what others have written: API servers, controllers, functions and CEL.
//
// Redact such a text when it is quoted, before it is truncated or joined with krop's own words. All errors, events, conditions and log
// lines that are made from it are then safe, and a Secret with a common word can't garble krop's names, advice and tokens.
package redact

import (
	"cmp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Redactor knows the values of some Secrets. The zero value knows none, and nil hides nothing. Not safe for concurrent use.
type Redactor struct {
	// Marker replaces a value. The default is v1alpha1.HiddenValue.
	Marker string

	collect func(*Redactor)
	// pieces are those of all encodings of all values.
	pieces   []string
	isSorted bool
}

// Lazy returns a Redactor that calls collect to add its values when it gets the first text. Most passes have none.
func Lazy(collect func(*Redactor)) *Redactor { return &Redactor{collect: collect} }

// Text replaces the values in a text. Values that overlap or touch become one marker.
func (r *Redactor) Text(text string) string { return r.textOutside(text, nil) }

// textOutside leaves a value alone where it is a part of one of the public phrases, which are sorted.
func (r *Redactor) textOutside(text string, public []string) string {
	if r == nil || len(text) < minLength {
		return text
	}
	pieces, marker := r.sortedPieces(), cmp.Or(r.Marker, v1alpha1.HiddenValue)
	var out strings.Builder
	hiddenEnd, publicEnd := 0, 0
	for i := range len(text) {
		publicEnd = max(publicEnd, i+longestPrefix(public, text[i:]))
		if strings.HasPrefix(text[i:], marker) { // a text may be redacted twice
			publicEnd = max(publicEnd, i+len(marker))
		}
		end := i + longestPrefix(pieces, text[i:])
		if end <= publicEnd {
			continue
		}
		if i > hiddenEnd || hiddenEnd == 0 {
			out.WriteString(text[hiddenEnd:i] + marker)
		}
		hiddenEnd = max(hiddenEnd, end)
	}
	if hiddenEnd == 0 {
		return text
	}
	return strings.ToValidUTF8(out.String()+text[hiddenEnd:], "") // a piece may end within a character
}

func (r *Redactor) sortedPieces() []string {
	if r.collect != nil {
		r.collect(r)
		r.collect = nil
	}
	if !r.isSorted {
		slices.Sort(r.pieces)
		r.pieces, r.isSorted = slices.Compact(r.pieces), true
	}
	return r.pieces
}

// longestPrefix is the length of the longest of the sorted strings that the text begins with, or 0. A strings.Replacer would skip
// what it has matched, and so show the rest of a value that overlaps another.
func longestPrefix(sorted []string, text string) int {
	for len(text) >= minLength {
		i, found := slices.BinarySearch(sorted, text)
		if found {
			return len(text)
		}
		if i == 0 {
			break
		}
		// Any listed prefix of the text is also one of the string before it.
		before, common := sorted[i-1], 0
		for common < len(before) && before[common] == text[common] {
			common++
		}
		text = text[:common]
	}
	return 0
}
