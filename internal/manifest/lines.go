package manifest

import (
	"strconv"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
)

// Line is the line of a field, such as spec.resources[0].template, or of the closest one above it that is there.
func (d *Document) Line(field string) int {
	_, line := lookUp(d.node, field)
	return d.section.offset + line
}

// Key is a key of a map in a file.
type Key struct {
	Name string
	Line int
}

// RepeatedKeys are the keys that replace an earlier one of the same map.
func (d *Document) RepeatedKeys() (keys []Key) {
	var visit func(*yamlv3.Node)
	visit = func(node *yamlv3.Node) {
		for _, key := range repeatedKeys(node) {
			keys = append(keys, Key{Name: key.Value, Line: d.section.offset + key.Line})
		}
		for _, child := range node.Content {
			visit(child)
		}
	}
	visit(d.node)
	return keys
}

func repeatedKeys(node *yamlv3.Node) (keys []*yamlv3.Node) {
	seen := map[string]bool{}
	for i := 0; node.Kind == yamlv3.MappingNode && i < len(node.Content); i += 2 {
		key := node.Content[i]
		if seen[key.Value] && key.ShortTag() != "!!merge" {
			keys = append(keys, key)
		}
		seen[key.Value] = true
	}
	return keys
}

// lookUp returns the value of a field, nil if it isn't there, and the line that is closest to it.
func lookUp(node *yamlv3.Node, field string) (*yamlv3.Node, int) {
	line := node.Line
	for node != nil && field != "" {
		node, field = below(node, field, &line)
	}
	return node, line
}

// below is the node that the path leads to next, nil if there is none, with the rest of the path. line becomes that of its key.
func below(node *yamlv3.Node, field string, line *int) (*yamlv3.Node, string) {
	field = strings.TrimPrefix(field, ".")
	if index, rest, is := strings.Cut(strings.TrimPrefix(field, "["), "]"); is && strings.HasPrefix(field, "[") {
		number, err := strconv.Atoi(index)
		if err == nil && node.Kind == yamlv3.SequenceNode && number >= 0 && number < len(node.Content) {
			*line = node.Content[number].Line
			return node.Content[number], rest
		}
		field = index + rest // the key of a map
	}
	if node.Kind != yamlv3.MappingNode {
		return nil, ""
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		key := node.Content[i]
		rest, is := strings.CutPrefix(field, key.Value)
		if is && (rest == "" || strings.ContainsAny(rest[:1], ".[")) {
			*line = key.Line
			return node.Content[i+1], rest
		}
	}
	return nil, ""
}
