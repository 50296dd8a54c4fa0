package kro

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

// failed is the error of an expression that can't succeed.
func (ev *evaluation) failed(id v1alpha1.NodeID, e *expression, err error) error {
	message := ev.redacted(err)
	if none := ev.firstNone(e); none != "" {
		message += fmt.Sprintf(" (resource %q is left out)", none)
	}
	return &engine.ExpressionError{Node: id, Expression: e.source, Fields: e.instanceFields(ev.graph.nodes[id]), Message: message, Cause: err}
}

// redacted is the text of an error without the values of the Secrets that expressions can read. CEL quotes operands.
func (ev *evaluation) redacted(err error) string {
	if ev.secrets == nil {
		ev.secrets = &redact.Redactor{}
		for _, s := range ev.states {
			ev.secrets.AddSecrets(s.observed...)
		}
	}
	return ev.secrets.Text(err.Error())
}

// failure converts an evaluation error: to *engine.Waiting if the value is missing in another resource, which may provide it
// later, and otherwise to *engine.ExpressionError.
func (ev *evaluation) failure(id v1alpha1.NodeID, e *expression, scope *scope, err error) error {
	missingValues := ev.missingValues(e, scope, ev.graph.nodes[id])
	if !isMissing(err) {
		if null := ev.awaitedNull(missingValues, err); null != nil {
			return ev.missingError(id, e, null)
		}
		return ev.failed(id, e, err)
	}
	for _, missing := range missingValues {
		if namesKey(err, missing.key) {
			return ev.missingError(id, e, missing)
		}
	}
	switch nodes := ev.nodesIn(e); {
	case ev.indexesNone(e, err):
	case len(missingValues) > 0:
		return ev.missingError(id, e, missingValues[0])
	case len(nodes) > 0:
		return &engine.Waiting{Node: nodes[0], Expression: e.source}
	}
	return ev.failed(id, e, err)
}

// awaitedNull returns a null value of another resource if it can be the cause of the error. It is awaited like a missing value.
func (ev *evaluation) awaitedNull(missingValues []*missingValue, err error) *missingValue {
	if !mayBeOfNull(err) {
		return nil
	}
	for _, missing := range missingValues {
		if missing.null && ev.graph.nodes[v1alpha1.NodeID(missing.path.root)] != nil {
			return missing
		}
	}
	return nil
}

// namesKey reports whether CEL's error is about this key. An expression may have several chains with missing values, of which
// it has evaluated one.
func namesKey(err error, key string) bool {
	return strings.HasSuffix(err.Error(), ": "+key) || strings.Contains(err.Error(), ": "+key+" ")
}

// missingValues returns the missing value of each chain in the expression.
func (ev *evaluation) missingValues(e *expression, scope *scope, n *node) []*missingValue {
	var out []*missingValue
	for _, chain := range e.paths {
		value, known := scope.raw(chain.root)
		if !known {
			if _, isNode := ev.graph.nodes[v1alpha1.NodeID(chain.root)]; isNode && !ev.isNone(e, chain.root) {
				out = append(out, &missingValue{path: chain, key: chain.root, at: -1})
			}
			continue
		}
		if missing := chain.missingIn(value); missing != nil {
			missing.path = n.fromList(missing.path)
			out = append(out, missing)
		}
	}
	return out
}

// fromList replaces a forEach variable at the start of a chain by the list that it is taken from.
func (n *node) fromList(chain path) path {
	list := n.listOf(chain.root)
	if list == nil || len(list.paths) == 0 {
		return chain
	}
	source := list.paths[0]
	return path{root: source.root, steps: slices.Concat(source.steps, []step{{index: -1, each: true}}, chain.steps)}
}

// raw returns the value of a variable as JSON, and false if it has none.
func (s *scope) raw(name string) (any, bool) {
	value, known := s.ResolveName(name)
	list, isList := value.([]any)
	if !isList {
		return withoutType(value), known
	}
	items := make([]any, 0, len(list))
	for _, item := range list {
		items = append(items, withoutType(item))
	}
	return items, known
}

func withoutType(value any) any {
	if typed, ok := value.(ref.Val); ok {
		return typed.Value()
	}
	return value
}

// missingError is the error for a missing value.
func (ev *evaluation) missingError(id v1alpha1.NodeID, e *expression, missing *missingValue) error {
	root := v1alpha1.NodeID(missing.path.root)
	n := ev.graph.nodes[root]
	switch {
	case n == nil:
		return &engine.ExpressionError{Node: id, Expression: e.source, Fields: e.instanceFields(ev.graph.nodes[id]),
			Message: missing.path.String() + " is not set"}
	case missing.at < 0:
		if err := ev.available(root); err != nil {
			return err
		}
		return &engine.Waiting{Node: root}
	default:
		return &engine.Waiting{Node: root, Path: missing.path.String(), Expression: e.source, Schemaless: missing.schemaless(n.observedSchema())}
	}
}

// unready is the error of a readyWhen that could not be evaluated on the object.
func (ev *evaluation) unready(n *node, condition *expression, object *unstructured.Unstructured, err error) error {
	if object == nil { // it is of the list as a whole
		return ev.failure(n.ID, condition, &scope{evaluation: ev}, err)
	}
	for _, chain := range condition.paths {
		missing := chain.missingIn(object.Object)
		if missing == nil {
			continue
		}
		if isMissing(err) && namesKey(err, missing.key) || missing.null && mayBeOfNull(err) {
			return &engine.Waiting{Node: n.ID, Path: missing.path.String(), Expression: condition.source, Schemaless: missing.schemaless(n.types.schema)}
		}
	}
	if !isMissing(err) {
		return ev.failed(n.ID, condition, err)
	}
	return &engine.Waiting{Node: n.ID, Expression: condition.source, ReadyWhen: true}
}

// atIndex adds the index of a list's element to the error of that element.
func atIndex(i int, err error) error {
	var waiting *engine.Waiting
	if !errors.As(err, &waiting) || strings.HasPrefix(waiting.Path, "[") {
		return err
	}
	numbered := *waiting
	index := fmt.Sprintf("[%d]", i)
	switch {
	case waiting.Path != "":
		numbered.Path = index + "." + waiting.Path
	case waiting.ReadyWhen:
		numbered.Element = index
	}
	return &numbered
}

// describeMissing names the object that doesn't exist, and its plane.
func (n *node) describeMissing(reference *engine.Reference) string {
	name := reference.Name
	if reference.Namespace != "" {
		name = reference.Namespace + "/" + name
	}
	return fmt.Sprintf("%s %s %s", n.Target, n.GVK.Kind, name)
}
