package kro

import (
	"errors"
	"slices"

	"github.com/google/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var errNoName = errors.New("the name is not known")

// Names implements engine.Evaluation.
func (ev *evaluation) Names(id v1alpha1.NodeID) (names []types.NamespacedName, err error) {
	if undecided := ev.state(id).undecided; undecided != nil {
		return nil, undecided
	}
	err = ev.step(id, func() (err error) {
		names, err = ev.names(ev.graph.nodes[id])
		return err
	})
	return names, err
}

func (ev *evaluation) names(n *node) ([]types.NamespacedName, error) {
	fields := slices.DeleteFunc(slices.Clone(n.template.fields), func(field templateField) bool { return !isIdentity(field.path) })
	var inputs []v1alpha1.NodeID
	for _, field := range fields {
		inputs = append(inputs, ev.nodesIn(field.expression)...)
	}
	for _, axis := range n.axes {
		inputs = append(inputs, ev.nodesIn(axis.list)...)
	}
	for _, input := range inputs {
		if err := ev.available(input); err != nil {
			return nil, err
		}
	}
	scopes, err := ev.combinations(n)
	if err != nil {
		return nil, err
	}
	names := make([]types.NamespacedName, 0, len(scopes))
	for _, scope := range scopes {
		name, err := ev.nameIn(n, fields, scope)
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// nameIn renders the final name of one object. fields are the expressions in its name and its namespace.
func (ev *evaluation) nameIn(n *node, fields []templateField, scope *scope) (types.NamespacedName, error) {
	template := unstructured.Unstructured{Object: n.template.object}
	values := map[string]string{namePath: template.GetName(), namespacePath: template.GetNamespace()}
	for _, field := range fields {
		value, err := ev.fieldValue(n, field, scope, map[string]ref.Val{})
		if err != nil {
			return types.NamespacedName{}, err
		}
		values[field.path], _ = value.(string) // anything else is omitted
	}
	name := types.NamespacedName{Namespace: values[namespacePath], Name: values[namePath]}
	if n.Namespaced && name.Namespace == "" {
		name.Namespace = ev.instance.GetNamespace()
	}
	if name.Name == "" {
		return name, errNoName
	}
	return ev.finalName(&n.Node, name)
}
