package cli

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// Helm's parser of --set guesses types from the text, which makes a number of the version 16 and a string of 0.5. Here the schema
// decides. Values are those of unstructured objects, and the zero schema allows anything.

// nextOfPath matches .key or [index].
var nextOfPath = regexp.MustCompile(`^(?:\.((?:\\\.|[^.\[\]])+)|\[(\d{1,9})\])`)

// specOfSettings applies each FIELD=VALUE in order, and reports all that fail. It repeats no value, which may be a password.
func specOfSettings(fields spec.Schema, settings []string) (map[string]any, error) {
	content := map[string]any{}
	var failures []error
	for _, setting := range settings {
		path, text, hasValue := strings.Cut(setting, "=")
		err := errors.New("expected FIELD=VALUE")
		if hasValue {
			err = setField(content, fields, path, text)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("--set %s: %w", path, err))
		}
	}
	return content, utilerrors.NewAggregate(failures)
}

// furtherSetting matches ,PATH= with the backslash that may be before it.
var furtherSetting = regexp.MustCompile(`\\?,\s*([^\s,=]+)=`)

// setField rejects Helm's a=1,b=2 if the spec declares b. Other texts with commas, such as cn=a,dc=b, stay as they are.
func setField(content map[string]any, fields spec.Schema, path, text string) error {
	if !isYAMLFor(schemaAtPath(fields, path), text) {
		for _, match := range slices.Backward(furtherSetting.FindAllStringSubmatchIndex(text, -1)) {
			start, field := match[0], declaredRoot(fields, text[match[2]:match[3]])
			switch {
			case field == "":
			case text[start] == ',':
				return fmt.Errorf(`give %s its own --set; if it is a part of the value, write \, for the comma and quote the argument`, field)
			default:
				text = text[:start] + text[start+1:]
			}
		}
	}
	_, err := setAtPath(content, fields, pathInSpec(fields, path), text)
	return err
}

// declaredRoot is the first key of a path; empty unless the spec declares it.
func declaredRoot(fields spec.Schema, path string) string {
	if next := nextOfPath.FindStringSubmatch(pathInSpec(fields, path)); next != nil {
		if _, isDeclared := fields.Properties[unescapedKey(next)]; isDeclared {
			return next[1]
		}
	}
	return ""
}

// pathInSpec also takes spec.size, as kubectl explain and errors write it.
func pathInSpec(fields spec.Schema, path string) string {
	if _, isField := fields.Properties["spec"]; !isField {
		path = strings.TrimPrefix(path, "spec.")
	}
	return "." + path
}

// setAtPath returns current, which may be nil, with a value at the path.
func setAtPath(current any, of spec.Schema, path, text string) (any, error) {
	if path == "" {
		return valueOfText(of, text)
	}
	next := nextOfPath.FindStringSubmatch(path)
	if next == nil {
		return nil, errors.New("expected a field such as size, backup.enabled or users[0].name")
	}
	below, err := schemaAfter(of, next)
	if err != nil {
		return nil, err
	}
	rest := path[len(next[0]):]
	if key := unescapedKey(next); key != "" {
		object, _ := current.(map[string]any)
		if object == nil {
			object = map[string]any{}
		}
		object[key], err = setAtPath(object[key], below, rest, text)
		return object, err
	}
	list, _ := current.([]any)
	index, _ := strconv.Atoi(next[2]) // at most nine digits
	if index > len(list) {
		return current, fmt.Errorf("set the item [%d] first", len(list))
	}
	if index == len(list) {
		list = append(list, nil)
	}
	list[index], err = setAtPath(list[index], below, rest, text)
	return list, err
}

func unescapedKey(next []string) string { return strings.ReplaceAll(next[1], `\.`, ".") }

// schemaAfter follows a match of nextOfPath.
func schemaAfter(of spec.Schema, next []string) (spec.Schema, error) {
	if key := unescapedKey(next); key != "" {
		return schemaOfKey(of, key)
	}
	return schemaOfItems(of)
}

func schemaOfKey(of spec.Schema, key string) (spec.Schema, error) {
	below, isKnown := of.Properties[key]
	isOpen, _ := of.Extensions.GetBool("x-kubernetes-preserve-unknown-fields")
	switch others := of.AdditionalProperties; {
	case isKnown:
		return below, nil
	case others != nil && others.Schema != nil:
		return *others.Schema, nil
	case isOpen, others != nil && others.Allows, len(of.Type) == 0:
		return spec.Schema{}, nil
	case of.Type.Contains("array"):
		return below, fmt.Errorf("a list has no field %q; name an item, such as [0]", key)
	case !of.Type.Contains("object"):
		return below, fmt.Errorf(`a value of type %s has no field %q; write \. for a dot within a key`, of.Type[0], key)
	default:
		return below, fmt.Errorf("unknown field %q; use one of %q", key, slices.Sorted(maps.Keys(of.Properties)))
	}
}

func schemaOfItems(of spec.Schema) (spec.Schema, error) {
	if of.Items != nil && of.Items.Schema != nil {
		return *of.Items.Schema, nil
	}
	if len(of.Type) > 0 && !of.Type.Contains("array") {
		return spec.Schema{}, fmt.Errorf("expected type %s, not a list", of.Type[0])
	}
	return spec.Schema{}, nil
}

func isYAMLFor(of spec.Schema, text string) bool {
	hasBracket := strings.HasPrefix(text, "[") || strings.HasPrefix(text, "{")
	return hasBracket && !of.Type.Contains("string")
}

// valueOfText takes a string as it is, whatever it looks like.
func valueOfText(of spec.Schema, text string) (any, error) {
	switch {
	case isYAMLFor(of, text):
		var document yaml.Node // keeps the text of scalars
		// As the value of a key, text after the closing bracket is an error.
		if err := yaml.Unmarshal([]byte("value: "+text), &document); err != nil {
			return nil, err
		}
		return valueOfNode(of, document.Content[0].Content[1])
	case of.Type.Contains("array"):
		list := &yaml.Node{Kind: yaml.SequenceNode}
		for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
			list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: strings.TrimSpace(item)})
		}
		return valueOfNode(of, list)
	default:
		return valueOfScalar(of, text)
	}
}

func valueOfNode(of spec.Schema, node *yaml.Node) (any, error) {
	switch node.Kind {
	case yaml.ScalarNode:
		if isQuoted := node.Style != 0; isQuoted && len(of.Type) == 0 {
			return node.Value, nil
		}
		return valueOfScalar(of, node.Value)
	case yaml.SequenceNode:
		items, err := schemaOfItems(of)
		list := make([]any, len(node.Content))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = valueOfNode(items, node.Content[i])
		}
		return list, err
	case yaml.MappingNode:
		return valueOfMapping(of, node)
	default:
		return nil, errors.New("aliases of YAML are not supported; quote the value")
	}
}

func valueOfMapping(of spec.Schema, node *yaml.Node) (any, error) {
	if len(of.Type) > 0 && !of.Type.Contains("object") {
		return nil, expectedValue(of)
	}
	object := map[string]any{}
	for pair := range slices.Chunk(node.Content, 2) {
		key, value := pair[0], pair[1]
		if key.Kind != yaml.ScalarNode || value.Tag == "!!null" && value.Value == "" { // as in {name:anna}
			return nil, errors.New("expected {KEY: VALUE}, with a space after the colon")
		}
		below, err := schemaOfKey(of, key.Value)
		if err != nil {
			return nil, err
		}
		if object[key.Value], err = valueOfNode(below, value); err != nil {
			return nil, fmt.Errorf("%s: %w", key.Value, err)
		}
	}
	return object, nil
}

func valueOfScalar(of spec.Schema, text string) (any, error) {
	isIntOrString, _ := of.Extensions.GetBool("x-kubernetes-int-or-string")
	integer, notInteger := strconv.ParseInt(text, 10, 64)
	number, notNumber := strconv.ParseFloat(text, 64)
	switch {
	case notInteger == nil && (isIntOrString || of.Type.Contains("integer") || of.Type.Contains("number")):
		return integer, nil
	case isIntOrString, of.Type.Contains("string"):
		return text, nil
	case of.Type.Contains("number") && notNumber == nil && !math.IsNaN(number) && !math.IsInf(number, 0):
		return number, nil
	case of.Type.Contains("boolean") && (text == "true" || text == "false"):
		return text == "true", nil
	case len(of.Type) > 0:
		return nil, expectedValue(of)
	}
	var value any
	if isJSON := json.Unmarshal([]byte(text), &value) == nil; isJSON {
		return value, nil
	}
	return text, nil
}

func expectedValue(of spec.Schema) error {
	return errors.New("expected " + map[string]string{
		"string": "a string", "integer": "an integer", "number": "a number", "boolean": "true or false",
		"array": "a list, such as [a, b]", "object": "an object, such as {name: anna}",
	}[of.Type[0]])
}
