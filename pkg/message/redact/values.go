package redact

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// minLength is that of the shortest value that is hidden, in bytes. Shorter ones, such as a port, "true" or "admin", occur in
	// messages by chance, where a marker would give them away. Generated values are always longer.
	minLength = 6
	// pieceLength bounds the work for each byte of a text: longer values are found piece by piece. That also hides most of a key that
	// somebody else has truncated.
	pieceLength = 64
)

// AddSecrets adds the values of the Secrets among the objects. Objects may be nil.
func (r *Redactor) AddSecrets(objects ...*unstructured.Unstructured) {
	for _, object := range objects {
		if object == nil || object.GetKind() != "Secret" || object.GetAPIVersion() != "v1" {
			continue
		}
		r.Add(valuesAt(object, "stringData")...)
		for _, value := range valuesAt(object, "data") {
			if decoded, err := base64.StdEncoding.DecodeString(value); err == nil { // a function may have forgotten to encode it
				value = string(decoded)
			}
			r.Add(value)
		}
	}
}

// valuesAt accepts values of any type, since no API server has validated a planned Secret.
func valuesAt(secret *unstructured.Unstructured, field string) (values []string) {
	data, _ := secret.Object[field].(map[string]any)
	for _, value := range data {
		values = append(values, fmt.Sprint(value))
	}
	return values
}

// AddData adds the decoded data of a Secret.
func (r *Redactor) AddData(data map[string][]byte) {
	for _, value := range data {
		r.Add(string(value))
	}
}

// Add adds values, and each of their lines: a parser quotes the line that it rejects.
func (r *Redactor) Add(values ...string) {
	for _, value := range values {
		r.addPieces(value)
		for line := range strings.Lines(value) {
			if trimmed := strings.TrimSpace(line); trimmed != value {
				r.addPieces(trimmed)
			}
		}
	}
}

func (r *Redactor) addPieces(value string) {
	if len(value) < minLength {
		return
	}
	r.isSorted = false
	for _, encoded := range encodings(value) {
		last := max(0, len(encoded)-pieceLength)
		for start := 0; start < last; start += pieceLength {
			r.pieces = append(r.pieces, encoded[start:start+pieceLength])
		}
		r.pieces = append(r.pieces, encoded[last:])
	}
}

// encodings are the ways in which a message may have a value. A template may escape it, and a server then quotes the result.
func encodings(value string) []string {
	marshalled, _ := json.Marshal(value) // a string never fails
	inJSON := withoutQuotes(string(marshalled))
	return slices.Compact([]string{
		value, quoted(value), inJSON, quoted(quoted(value)), quoted(inJSON),
		url.QueryEscape(value), url.PathEscape(value), url.User(value).String(),
		base64.StdEncoding.EncodeToString([]byte(value)),
	})
}

func quoted(value string) string { return withoutQuotes(strconv.Quote(value)) }

func withoutQuotes(literal string) string { return literal[1 : len(literal)-1] }
