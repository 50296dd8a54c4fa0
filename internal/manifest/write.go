package manifest

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

// Encode writes a generated blueprint, or a file beside it, indented as kubectl does. The document is a node, a map, or a struct with
// tags for YAML.
func Encode[T any](document T) (string, error) {
	var text strings.Builder
	encoder := yamlv3.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if err := encoder.Encode(document); err != nil {
		return "", err
	}
	err := encoder.Close()
	return text.String(), err
}

// YAML is the document's object as it is now, written as closely as possible to how it was read. If only apiVersion has changed, all
// other text stays. If fields were added or removed, or texts changed, order and comments stay. After other changes the comments are lost.
func (d *Document) YAML() (text string, lostComments bool, err error) {
	if !d.section.isJSON {
		for _, write := range []func() string{d.edited, d.encoded} {
			if text := d.before + write() + d.after; d.isWrittenAs(text) {
				return text, false, nil
			}
		}
	}
	plain, err := yaml.Marshal(d.Object.Object)
	if err != nil {
		return "", false, err
	}
	if text := d.before + string(plain) + d.after; d.isWrittenAs(text) {
		return text, hasComments(d.node), nil
	}
	// No parser has seen the comment on a separator, so it may not be valid YAML.
	if d.isWrittenAs(string(plain)) {
		return string(plain), true, nil
	}
	return "", false, d.section.errorAt(d.node.Line, errors.New("this object cannot be written as YAML without changing it"))
}

// isWrittenAs says whether kubectl reads the text as exactly this object.
func (d *Document) isWrittenAs(text string) bool {
	read, err := File{Name: d.File, Text: text}.Documents()
	return err == nil && len(read) == 1 && sameJSON(read[0], d)
}

// sameJSON compares what a server would get, for which 1.0 is 1.
func sameJSON(a, b *Document) bool {
	first, firstErr := a.Object.MarshalJSON()
	second, secondErr := b.Object.MarshalJSON()
	return firstErr == nil && secondErr == nil && bytes.Equal(first, second)
}

// edited is the original text with the object's apiVersion; empty if the document has no text of its own.
func (d *Document) edited() string {
	version, _ := lookUp(d.node, "apiVersion")
	lines := slices.Collect(strings.Lines(d.section.text))
	if d.isItem || version == nil || version.Line > len(lines) {
		return ""
	}
	lines[version.Line-1] = strings.Replace(lines[version.Line-1], version.Value, d.Object.GetAPIVersion(), 1)
	return strings.Join(lines, "")
}

// encoded is the parsed text with the object's apiVersion and fields; empty if that fails.
func (d *Document) encoded() string {
	node := aligned(d.node, d.Object.Object)
	if version, _ := lookUp(node, "apiVersion"); version != nil {
		version.Value = d.Object.GetAPIVersion()
	}
	var text strings.Builder
	encoder := yamlv3.NewEncoder(&text)
	encoder.SetIndent(2)
	if encoder.Encode(node) != nil || encoder.Close() != nil {
		return ""
	}
	return text.String()
}

// aligned copies a node with the texts, and the keys of maps, that the value has. Keys that it has gained come first.
func aligned(node *yamlv3.Node, value any) *yamlv3.Node {
	out := *node
	if items, isList := value.([]any); isList && node.Kind == yamlv3.SequenceNode && len(items) == len(node.Content) {
		out.Content = make([]*yamlv3.Node, len(items))
		for i, item := range items {
			out.Content[i] = aligned(node.Content[i], item)
		}
	}
	if text, isText := value.(string); isText && node.Kind == yamlv3.ScalarNode && node.ShortTag() == "!!str" {
		out.Value = text
	}
	fields, isMap := value.(map[string]any)
	if !isMap || node.Kind != yamlv3.MappingNode {
		return &out
	}
	out.Content = gained(node, fields)
	for pair := range slices.Chunk(node.Content, 2) {
		if field, has := fields[pair[0].Value]; has || pair[0].ShortTag() == "!!merge" {
			out.Content = append(out.Content, pair[0], aligned(pair[1], field))
		}
	}
	return &out
}

// gained returns the keys and values of the fields that a map was not written with.
func gained(node *yamlv3.Node, fields map[string]any) (pairs []*yamlv3.Node) {
	var written map[string]yamlv3.Node
	if node.Decode(&written) != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		var key, value yamlv3.Node
		if _, has := written[name]; !has && key.Encode(name) == nil && value.Encode(fields[name]) == nil {
			pairs = append(pairs, &key, &value)
		}
	}
	return pairs
}

func hasComments(node *yamlv3.Node) bool {
	return node.HeadComment+node.LineComment+node.FootComment != "" || slices.ContainsFunc(node.Content, hasComments)
}
