package kro

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// ExpressionInputs implements engine.Evaluation.
func (ev *evaluation) ExpressionInputs(id v1alpha1.NodeID, source string) []v1alpha1.NodeID {
	for _, e := range ev.graph.expressions() {
		if e.source == source {
			return ev.graph.inputs(ev.graph.nodes[id], e)
		}
	}
	return nil
}

// FieldInputs implements engine.Evaluation. An expression may compute a part of the field, or an object around it.
func (ev *evaluation) FieldInputs(id v1alpha1.NodeID, path string) (inputs []v1alpha1.NodeID) {
	n, asked := ev.graph.nodes[id], pathWords(path)
	if n == nil || len(asked) == 0 {
		return nil
	}
	for _, field := range n.template.fields {
		computed := pathWords(field.path)
		if common := min(len(asked), len(computed)); slices.Equal(asked[:common], computed[:common]) {
			inputs = append(inputs, ev.graph.inputs(n, field.expression)...)
		}
	}
	return inputs
}

// InstanceFields implements engine.Evaluation. Servers name an element by its key, and templates by its position, so
// all elements of a list count.
func (ev *evaluation) InstanceFields(id v1alpha1.NodeID, path string) (fields []string) {
	n, asked := ev.graph.nodes[id], withoutElements(path)
	if n == nil || n.template == nil {
		return nil
	}
	for _, field := range n.template.fields {
		computed := withoutElements(field.path)
		if common := min(len(asked), len(computed)); slices.Equal(asked[:common], computed[:common]) {
			for _, read := range field.expression.instanceFields(n) {
				list, _, _ := strings.Cut(read, "[")
				fields = append(fields, list)
			}
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

var elementStep = regexp.MustCompile(`\[[^]]*\]`)

func withoutElements(path string) []string { return pathWords(elementStep.ReplaceAllString(path, "")) }

// ChangedInputs implements engine.Evaluation.
func (ev *evaluation) ChangedInputs(id v1alpha1.NodeID, desired, live *unstructured.Unstructured) (inputs []v1alpha1.NodeID) {
	n := ev.graph.nodes[id]
	wanted, present := engine.Authored(desired), engine.Authored(live)
	for _, field := range n.template.fields {
		top := field.segments[0].Name
		stored := top
		if top == "stringData" && n.GVK == corev1.SchemeGroupVersion.WithKind("Secret") {
			stored = "data"
		}
		_, isCompared := wanted[stored]
		if !isCompared || differsAt(field.segments[1:], n.template.object[top], wanted[stored], present[stored]) {
			inputs = append(inputs, ev.graph.inputs(n, field.expression)...)
		}
	}
	return inputs
}

// differsAt compares two JSON values at a path of their template. Where their shape is another, as after an omitted element, the path may
// lead elsewhere, so all below counts.
func differsAt(path []fieldpath.Segment, template, a, b any) bool {
	if len(path) == 0 {
		return !reflect.DeepEqual(a, b)
	}
	switch shape := template.(type) {
	case map[string]any:
		inA, _ := a.(map[string]any)
		inB, _ := b.(map[string]any)
		name := path[0].Name
		return differsAt(path[1:], shape[name], inA[name], inB[name])
	case []any:
		inA, _ := a.([]any)
		inB, _ := b.([]any)
		if i := path[0].Index; len(inA) == len(shape) && len(inB) == len(shape) {
			return differsAt(path[1:], shape[i], inA[i], inB[i])
		}
	}
	return !reflect.DeepEqual(a, b)
}

// pathWords are the same for data.a, data[a] and data["a"].
func pathWords(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(`.[]"`, r) })
}

// inputs are the nodes that an expression reads, directly or through forEach variables of its node, which may be nil.
func (g *compiledGraph) inputs(n *node, e *expression) (inputs []v1alpha1.NodeID) {
	for _, name := range e.references {
		if list := n.listOf(name); list != nil {
			inputs = append(inputs, g.inputs(nil, list)...)
		} else if id := v1alpha1.NodeID(name); g.nodes[id] != nil {
			inputs = append(inputs, id)
		}
	}
	return inputs
}
