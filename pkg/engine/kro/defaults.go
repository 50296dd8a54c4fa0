package kro

import (
	"encoding/json"
	"regexp"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// A quoted default is decoded once, as a string of JSON. kro takes out some escapes, and then leaves the rest to JSON. So a default with
// an escape passes through kro with its quotes, and is unwrapped afterwards.

// quotedDefault also matches all other quoted text, so that it finds no marker in there.
var quotedDefault = regexp.MustCompile(`(?s)((?:^|\s)default=)?("(?:[^"\\]|\\.)*")`)

var unescaper = strings.NewReplacer(`\\`, `\`, `\"`, `"`)

func withWrappedDefault(markers string) string {
	if !strings.Contains(markers, `\`) {
		return markers
	}
	return quotedDefault.ReplaceAllStringFunc(markers, func(match string) string {
		parts := quotedDefault.FindStringSubmatch(match)
		marker, literal := parts[1], []byte(parts[2])
		if marker == "" || !strings.Contains(match, `\`) {
			return match
		}
		if !json.Valid(literal) { // as a regular expression with \d, which stays as it is
			literal, _ = json.Marshal(unescaper.Replace(string(literal[1 : len(literal)-1]))) // a string is always JSON
		}
		return marker + markerQuoted(string(literal))
	})
}

// unwrapDefault must be called once for each schema, before a marker changes its type.
func unwrapDefault(schema *apiextensionsv1.JSONSchemaProps) {
	if schema.Default == nil {
		return
	}
	raw, text := schema.Default.Raw, ""
	switch {
	case schema.Type == "string" && len(raw) > 2 && raw[1] == '"': // kro has added quotes
		schema.Default = &apiextensionsv1.JSON{Raw: raw[1 : len(raw)-1]}
	case schema.Type != "string" && len(raw) > 0 && raw[0] == '"' && json.Unmarshal(raw, &text) == nil:
		schema.Default = &apiextensionsv1.JSON{Raw: []byte(text)}
	}
}
