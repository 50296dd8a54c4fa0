package footprint

import (
	"bytes"
	"encoding/json"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// What a compiled expression takes for its program, and for the syntax tree and the types of each token. A test compares the estimate with
// the real heap.
const expressionBytes, tokenBytes = 2 << 10, 80

// OfCompiled is the memory that a revision takes while it is compiled.
func OfCompiled(graph v1alpha1.ResourceGraphDefinitionSpec) int64 {
	text, _ := json.Marshal(graph) // it was JSON before
	return ofExpressions(text)
}

// ofExpressions estimates all that is between ${ and its brace in some JSON. It accepts invalid text.
func ofExpressions(text []byte) (total int64) {
	for {
		_, rest, found := bytes.Cut(text, []byte("${"))
		if !found {
			return total
		}
		tokens, length := tokensIn(rest)
		total, text = total+expressionBytes+int64(tokens)*tokenBytes, rest[length:]
	}
}

// tokensIn counts the words and signs of the expression that a text begins with. A quoted text is one token.
func tokensIn(text []byte) (tokens, length int) {
	var quote byte
	depth := 1
	for ; length < len(text) && depth > 0 && text[length] != '"'; length++ {
		c, isEscaped := text[length], text[length] == '\\' && length+1 < len(text)
		if isEscaped {
			length++
			c = text[length]
		}
		switch {
		case quote != 0 && c == '\\': // the next sign does not end the quoted text
			length += escapedLength(text[length+1:])
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"', c == '\'':
			quote = c
			tokens++
		case c == '{':
			depth++
		case c == '}':
			depth--
		case c == ' ', isInWord(c) && length > 0 && isInWord(text[length-1]):
		default:
			tokens++
		}
	}
	return tokens, length
}

// escapedLength is that of the first sign of a text in JSON.
func escapedLength(text []byte) int {
	if len(text) > 1 && text[0] == '\\' {
		return 2
	}
	return min(1, len(text))
}

func isInWord(c byte) bool { return isDigit(c) || c == '_' || ('a' <= c|0x20 && c|0x20 <= 'z') }
