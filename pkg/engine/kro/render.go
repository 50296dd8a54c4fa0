package kro

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Desired implements engine.Evaluation.
func (ev *evaluation) Desired(id v1alpha1.NodeID) ([]*unstructured.Unstructured, error) {
	s := ev.state(id)
	s.unrendered = ev.step(id, func() (err error) {
		s.objects, err = ev.render(ev.graph.nodes[id])
		return err
	})
	s.absent = ev.isForAbsent(s.unrendered)
	if s.absent {
		s.standIn = ev.standIn(ev.graph.nodes[id])
	}
	return s.objects, s.unrendered
}

func (ev *evaluation) render(n *node) ([]*unstructured.Unstructured, error) {
	for _, dependency := range n.required() {
		if err := ev.available(dependency); err != nil {
			return nil, err
		}
	}
	if err := ev.awaitAfter(n); err != nil {
		return nil, err
	}
	scopes, err := ev.combinations(n)
	if err != nil {
		return nil, err
	}
	objects := make([]*unstructured.Unstructured, 0, len(scopes))
	shared := make(map[string]ref.Val)
	for _, scope := range scopes {
		object, err := ev.renderOne(n, scope, shared)
		if err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
	return objects, nil
}

// renderOne renders one object. Values that don't depend on forEach variables are evaluated once and kept in shared.
func (ev *evaluation) renderOne(n *node, scope *scope, shared map[string]ref.Val) (*unstructured.Unstructured, error) {
	if err := ev.meter.render(n.template.size); err != nil {
		return nil, &engine.ExpressionError{Node: n.ID, Message: err.Error(), Cause: err}
	}
	object := runtime.DeepCopyJSON(n.template.object)
	out := &unstructured.Unstructured{Object: object}
	if err := ev.fill(n, out, scope, shared, false); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(n.template.fields, func(field templateField) bool { return field.readsOwnName }) {
		named, err := ev.withOwnName(n, scope, out)
		if err != nil {
			return nil, err
		}
		if err := ev.fill(n, out, named, shared, true); err != nil {
			return nil, err
		}
	}
	removeOmitted(object)
	n.taken.dropUnset(object, ev.instance)
	if !n.External { // a selector with fewer terms would match more objects
		n.types.values.withoutNulls(object)
	}
	if err := n.checkComputedPolicy(object); err != nil {
		return nil, err
	}
	if n.Namespaced && !n.Selects && out.GetNamespace() == "" {
		out.SetNamespace(ev.instance.GetNamespace())
	}
	if err := ev.renderRepeatOn(n, scope, out); err != nil {
		return nil, err
	}
	return out, ev.renderGenerated(n, scope, out)
}

// fill sets either the fields that read the object's own name, or all others.
func (ev *evaluation) fill(n *node, object *unstructured.Unstructured, scope *scope, shared map[string]ref.Val, ownName bool) error {
	for _, field := range n.template.fields {
		if field.readsOwnName != ownName {
			continue
		}
		value, err := ev.fieldValue(n, field, scope, shared)
		if err != nil {
			return err
		}
		// Without a namespace, a selector would search those of all consumers.
		if text, _ := value.(string); text == "" && field.path == namespacePath && ev.firstNone(field.expression) != "" {
			return ev.failed(n.ID, field.expression, errors.New("it gives no namespace"))
		}
		if err := put(object.Object, field.segments, value); err != nil {
			return ev.failed(n.ID, field.expression, fmt.Errorf("at %s: %w", field.path, err))
		}
	}
	return nil
}

func (ev *evaluation) fieldValue(n *node, field templateField, scope *scope, shared map[string]ref.Val) (any, error) {
	result, known := shared[field.path]
	if !known {
		var err error
		if result, err = field.expression.eval(scope); err != nil {
			return nil, ev.failure(n.ID, field.expression, scope, err)
		}
		if !field.perItem {
			shared[field.path] = result
		}
	}
	value, size, err := sized(result, n.empty())
	if err == nil {
		err = ev.meter.render(size)
	}
	if err != nil {
		return nil, ev.failed(n.ID, field.expression, err)
	}
	return value, nil
}

// empty is the result of an optional value that is absent: the field is omitted. In a label selector it is null instead,
// since a selector with fewer terms would match more objects.
func (n *node) empty() any {
	if n.Selects {
		return nil
	}
	return sentinels.Omit{}
}

// combinations returns a scope for each object: one, or one per combination of forEach values. The last axis changes fastest.
func (ev *evaluation) combinations(n *node) ([]*scope, error) {
	scopes := []*scope{ev.templateScope(n)}
	for _, axis := range n.axes {
		values, err := ev.valuesOf(n, axis.list)
		if err != nil {
			return nil, err
		}
		if err := ev.graph.limits.Check(budget.ForEachItems, len(scopes)*len(values)); err != nil {
			return nil, ev.failed(n.ID, axis.list, err)
		}
		next := make([]*scope, 0, len(scopes)*len(values))
		for _, outer := range scopes {
			for _, value := range values {
				local := make(map[string]any, len(outer.local)+1)
				for name, bound := range outer.local {
					local[name] = bound
				}
				local[axis.name] = value
				next = append(next, &scope{evaluation: ev, local: local})
			}
		}
		scopes = next
	}
	return scopes, nil
}

// valuesOf returns the values of an axis.
func (ev *evaluation) valuesOf(n *node, axis *expression) ([]any, error) {
	scope := ev.templateScope(n)
	result, err := axis.eval(scope)
	if err != nil {
		return nil, ev.failure(n.ID, axis, scope, err)
	}
	list, ok := result.(traits.Lister)
	if !ok {
		return nil, ev.failed(n.ID, axis, fmt.Errorf("it gives %s, expected a list", result.Type().TypeName()))
	}
	if length, ok := list.Size().(types.Int); ok {
		if err := ev.graph.limits.Check(budget.ForEachItems, int(length)); err != nil {
			return nil, ev.failed(n.ID, axis, err)
		}
	}
	var values []any
	for it := list.Iterator(); it.HasNext() == types.True; {
		values = append(values, it.Next())
	}
	return values, nil
}

// put sets the value at a path that exists in the template.
func put(object any, segments []fieldpath.Segment, value any) error {
	for i, segment := range segments {
		last := i == len(segments)-1
		switch container := object.(type) {
		case map[string]any:
			if last {
				container[segment.Name] = value
				return nil
			}
			object = container[segment.Name]
		case []any:
			if segment.Index < 0 || segment.Index >= len(container) {
				return fmt.Errorf("no element %d", segment.Index)
			}
			if last {
				container[segment.Index] = value
				return nil
			}
			object = container[segment.Index]
		default:
			return fmt.Errorf("no field %q", segment.Name)
		}
	}
	return nil
}

// removeOmitted removes fields and elements whose value is omit(), and returns the value.
func removeOmitted(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key, element := range v {
			if sentinels.IsOmit(element) {
				delete(v, key)
			} else {
				v[key] = removeOmitted(element)
			}
		}
	case []any:
		kept := slices.DeleteFunc(v, sentinels.IsOmit)
		for i := range kept {
			kept[i] = removeOmitted(kept[i])
		}
		return kept
	}
	return value
}
