package crdimport

import (
	"encoding/json"
	"regexp"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
)

// oneLine writes a struct of Kubernetes in braces, with the names that it has in JSON.
type oneLine struct{ value any }

func lines[T any](values ...T) (all []oneLine) {
	for _, value := range values {
		all = append(all, oneLine{value})
	}
	return all
}

// MarshalYAML implements yaml.Marshaler.
func (l oneLine) MarshalYAML() (any, error) {
	raw, err := json.Marshal(l.value)
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	node := &yamlv3.Node{}
	err = node.Encode(fields)
	node.Style = yamlv3.FlowStyle
	return node, err
}

// pathList matches the lists of schema.from, which the encoder writes on one line. Nothing else is indented like them, and no path has a space.
var pathList = regexp.MustCompile(`(?m)^      (spec|status|except): \[.*\]$`)

// lineWidth fits an editor.
const lineWidth = 120

func wrapped(list string) string {
	rows := []string{""}
	for item := range strings.SplitAfterSeq(list, ",") {
		if last := rows[len(rows)-1]; last != "" && len(last+item) > lineWidth {
			rows = append(rows, "       ")
		}
		rows[len(rows)-1] += item
	}
	return strings.Join(rows, "\n")
}
