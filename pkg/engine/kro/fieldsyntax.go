package kro

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/simpleschema"
	"github.com/kubernetes-sigs/kro/pkg/simpleschema/types"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// kro's parser takes no further markers, but it keeps rules in their order, also through custom types. So each of krop's own markers
// passes through it as two rules: carrier with the marker's name, and then the value. No rule in CEL begins with carrier.
const carrier = "\x00"

// quotedOrMarker matches quoted text, or the name of a marker outside of quotes.
var quotedOrMarker = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|(?:^|\s)\w+=`)

// carried returns markers as kro can read them.
func carried(markers string) string {
	if _, err := parseKroMarkers(markers); !errors.Is(err, simpleschema.ErrUnknownMarker) {
		return markers
	}
	return quotedOrMarker.ReplaceAllStringFunc(markers, func(match string) string {
		if name := strings.TrimSuffix(strings.TrimSpace(match), "="); ownMarkers[name] != nil {
			return " validation=" + carrier + name + " validation="
		}
		return match
	})
}

func carriedFields(fields map[string]any) map[string]any {
	out := make(map[string]any, len(fields))
	for name, value := range fields {
		switch v := value.(type) {
		case map[string]any:
			value = carriedFields(v)
		case string:
			if typeText, markers, found := strings.Cut(v, "|"); found {
				value = typeText + "|" + carried(withWrappedDefault(markers))
			}
		}
		out[name] = value
	}
	return out
}

// toOpenAPI is kro's conversion, with krop's own markers.
func toOpenAPI(fields, custom map[string]any) (*apiextensionsv1.JSONSchemaProps, error) {
	object, err := simpleschema.ToOpenAPISpec(carriedFields(fields), carriedFields(custom))
	if err != nil {
		return nil, err
	}
	object = object.DeepCopy() // fields of one type share its schema
	eachSchema(object, unwrapDefault)
	eachSchema(object, func(schema *apiextensionsv1.JSONSchemaProps) { err = errors.Join(err, applyCarried(schema)) })
	if err != nil {
		return nil, fmt.Errorf("markers: %w", err)
	}
	return object, nil
}

func applyCarried(schema *apiextensionsv1.JSONSchemaProps) error {
	rules := schema.XValidations
	schema.XValidations = nil
	for i := 0; i < len(rules); i++ {
		name := carriedName(rules[i].Rule)
		if name == "" || i+1 == len(rules) {
			schema.XValidations = append(schema.XValidations, rules[i])
			continue
		}
		i++
		if err := ownMarkers[name](schema, rules[i].Rule); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// carriedName is empty for a real rule.
func carriedName(rule string) string {
	if name, is := strings.CutPrefix(rule, carrier); is && ownMarkers[name] != nil {
		return name
	}
	return ""
}

func parseField(text string) (types.Type, []*simpleschema.Marker, error) {
	parsed, err := simpleschema.ParseTypeString(text)
	_, written, found := strings.Cut(text, "|")
	if err != nil || !found {
		return parsed, nil, err
	}
	markers, err := parseMarkers(written)
	return parsed, markers, err
}

// parseMarkers returns kro's markers and krop's own, whose type is their name.
func parseMarkers(text string) ([]*simpleschema.Marker, error) {
	markers, err := parseKroMarkers(carried(text))
	for i := 0; i < len(markers); i++ {
		name := carriedName(markers[i].Value)
		if name == "" || markers[i].MarkerType != simpleschema.MarkerTypeValidation {
			continue
		}
		markers = slices.Delete(markers, i, i+1)
		if i == len(markers) || markers[i].MarkerType != simpleschema.MarkerTypeValidation || strings.TrimSpace(markers[i].Value) == "" {
			return nil, errors.New(name + " has no value")
		}
		markers[i].MarkerType, markers[i].Key = simpleschema.MarkerType(name), name
	}
	return markers, err
}

func parseKroMarkers(text string) (_ []*simpleschema.Marker, err error) {
	defer recoverMarkers(&err)
	return simpleschema.ParseMarkers(text)
}

// recoverMarkers makes a panic of kro's parser an error of one field. It panics if a marker's whole value is an opening quote.
func recoverMarkers(err *error) {
	if recover() != nil {
		*err = errors.New("unclosed quote")
	}
}
