package crdimport

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"
)

// marks are the labels or the annotations that reach the host. Consumers set those without a value.
type marks map[string]*string

func (o *Offer) addMarks(options Options) (err error) {
	if o.labels, err = marksOf(options.Labels, validation.IsValidLabelValue); err != nil {
		return fmt.Errorf("--label %w", err)
	}
	if o.annotations, err = marksOf(options.Annotations, func(string) []string { return nil }); err != nil {
		return fmt.Errorf("--annotation %w", err)
	}
	return nil
}

func marksOf(settings []string, check func(value string) []string) (marks, error) {
	all := marks{}
	for _, setting := range settings {
		key, value, isFixed := strings.Cut(setting, "=")
		if problems := append(validation.IsQualifiedName(key), check(value)...); len(problems) > 0 {
			return nil, fmt.Errorf("%q: expected KEY or KEY=VALUE: %s", setting, problems[0])
		}
		if _, has := all[key]; has {
			return nil, fmt.Errorf("%q: the key is given twice", setting)
		}
		all[key] = nil
		if isFixed {
			all[key] = &value
		}
	}
	return all, nil
}

// marked is the metadata of a child on the host. source is the variable that has what the consumer has written.
func (o *Offer) marked(name, source string) metadata {
	return metadata{Name: name, Labels: o.labels.from(source + ".metadata.?labels"), Annotations: o.annotations.from(source + ".metadata.?annotations")}
}

// from returns nil if there are no marks.
func (m marks) from(written string) *yamlv3.Node {
	if len(m) == 0 {
		return nil
	}
	node := &yamlv3.Node{Kind: yamlv3.MappingNode}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		value := fmt.Sprintf("${%s[?%q]}", written, key)
		if fixed := m[key]; fixed != nil {
			value = literalText(*fixed)
		}
		node.Content = append(node.Content, textNode(key), textNode(value))
	}
	return node
}

// chosenIn returns those of an example's marks that consumers can set; nil if there are none.
func (m marks) chosenIn(written map[string]string) map[string]string {
	maps.DeleteFunc(written, func(key, _ string) bool {
		fixed, reaches := m[key]
		return !reaches || fixed != nil
	})
	if len(written) == 0 {
		return nil
	}
	return written
}

// textNode quotes as the encoder does, so that a value such as off stays a text.
func textNode(text string) *yamlv3.Node {
	node := &yamlv3.Node{}
	_ = node.Encode(text) // any string can be encoded
	return node
}
