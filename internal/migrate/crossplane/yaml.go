package crossplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ownObject is an object of krop without status.
type ownObject[Spec v1alpha1.ResourceGraphDefinitionSpec | v1alpha1.FunctionSpec | v1alpha1.OperationSpec] struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name string `json:"name"`
	} `json:"metadata"`
	Spec Spec `json:"spec"`
}

var errChanged = errors.New("the text would be read as another object")

// lineEnd stands for a space at the end of a line while the text is encoded. Otherwise one such space turns a whole template into a
// quoted line. It is a character for private use.
const lineEnd = "\ue000"

// write has the fields in the order of their Go types, and templates as blocks. If kubectl would read anything else from that text, the
// fields are sorted instead.
func write[Spec v1alpha1.ResourceGraphDefinitionSpec | v1alpha1.FunctionSpec | v1alpha1.OperationSpec](kind, name string, spec Spec) (string, error) {
	object := ownObject[Spec]{APIVersion: v1alpha1.GroupVersion.String(), Kind: kind, Spec: spec}
	object.Metadata.Name = name
	raw, err := json.Marshal(object)
	if err != nil {
		return "", err
	}
	raw = []byte(escapeControls(string(raw)))
	if text, err := ordered(raw); err == nil {
		return text, nil
	}
	text, err := yaml.JSONToYAML(raw)
	return string(text), err
}

// controls are characters that JSON allows, and that a parser of YAML rejects or takes for the end of a line.
var controls = regexp.MustCompile(`[\x{7f}-\x{9f}]`)

func escapeControls(jsonText string) string {
	return controls.ReplaceAllStringFunc(jsonText, func(control string) string { return fmt.Sprintf(`\u%04x`, []rune(control)[0]) })
}

func ordered(raw []byte) (string, error) {
	var root yamlv3.Node
	if err := yamlv3.Unmarshal(raw, &root); err != nil {
		return "", err
	}
	dropNulls(&root)
	exact, err := yamlv3.Marshal(&root)
	if err != nil {
		return "", err
	}
	restyle(&root)
	text, err := manifest.Encode(&root)
	if err != nil {
		return "", err
	}
	text = strings.ReplaceAll(text, lineEnd, " ")
	var want, got any
	if yaml.Unmarshal(exact, &want) != nil || yaml.Unmarshal([]byte(text), &got) != nil || !reflect.DeepEqual(want, got) {
		return "", errChanged
	}
	return text, nil
}

// dropNulls removes the fields that Go writes although they are not set. A step's input stays as it is.
func dropNulls(node *yamlv3.Node) {
	if node.Kind != yamlv3.MappingNode {
		for _, element := range node.Content {
			dropNulls(element)
		}
		return
	}
	var kept []*yamlv3.Node
	for pair := range slices.Chunk(node.Content, 2) {
		if pair[1].ShortTag() == "!!null" {
			continue
		}
		if kept = append(kept, pair...); pair[0].Value != "input" {
			dropNulls(pair[1])
		}
	}
	node.Content = kept
}

// restyle removes the braces and quotes of JSON.
func restyle(node *yamlv3.Node) {
	switch {
	case node.Kind != yamlv3.ScalarNode:
		node.Style = 0
	case node.ShortTag() != "!!str":
	case strings.Contains(node.Value, "\n"):
		node.Style, node.Value = yamlv3.LiteralStyle, strings.ReplaceAll(node.Value, " \n", lineEnd+"\n")
	default:
		var plain yamlv3.Node
		if plain.Encode(node.Value) == nil { // it knows which words need quotes
			node.Style = plain.Style
		}
	}
	for _, element := range node.Content {
		restyle(element)
	}
}
