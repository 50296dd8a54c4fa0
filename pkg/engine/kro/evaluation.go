package kro

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kubernetes-sigs/kro/pkg/graph"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

// evaluation evaluates a graph for one instance. See engine.Evaluation for what callers may do.
type evaluation struct {
	graph    *compiledGraph
	instance *unstructured.Unstructured
	// schema is the value of the variable of this name: the instance without status.
	schema any
	// schemaOnHost has that variable with the isolated namespace; nil until it is needed.
	schemaOnHost map[string]any
	states       map[v1alpha1.NodeID]*state
	meter        meter
	secrets      *redact.Redactor // of what is observed so far; nil until an expression fails
	finalName    func(*engine.Node, types.NamespacedName) (types.NamespacedName, error)
	// knownUniqueName is empty until it is needed.
	knownUniqueName string
	// onlyChecks is engine.PlanInput.DryRun.
	onlyChecks bool
}

// state holds the results for one node. They are computed once, so that a graph with many paths between two nodes takes no
// longer than one with a single path.
type state struct {
	// ignored is the result of includeWhen, and undecided why there is none.
	ignored   bool
	undecided error
	// objects are the rendered ones, and unrendered is why there are none. reference is the rendered externalRef.
	objects    []*unstructured.Unstructured
	reference  *engine.Reference
	unrendered error
	// observed are the existing objects, and seen is set once Observe was called.
	observed []*unstructured.Unstructured
	seen     bool
	// ready is the result of readyWhen once it is checked, and elements are those for each object of a list.
	checked  bool
	ready    error
	elements []error
	// assumed says that the node counts as ready, whatever its status.
	assumed bool
	// value is the node's value in other nodes' expressions; nil until something is observed.
	value any
	// absent says that the node is an optional reference without an object, or waits for one. standIn is what those who can do
	// without the node read of it then; nil for none.
	absent  bool
	standIn any
	// writtenName is the name of a reference before the planner makes it final.
	writtenName string
}

func (ev *evaluation) state(id v1alpha1.NodeID) *state {
	s := ev.states[id]
	if s == nil {
		s = &state{}
		ev.states[id] = s
	}
	return s
}

// resolve returns the value of a variable.
func (ev *evaluation) resolve(name string) (any, bool) {
	if name == graph.SchemaVarName {
		return ev.schema, true
	}
	if s := ev.states[v1alpha1.NodeID(name)]; s != nil && s.value != nil {
		return s.value, true
	}
	if name == uniqueNameVariable && ev.graph.nodes[uniqueNameVariable] == nil {
		return ev.uniqueName(), true
	}
	return nil, false
}

// step runs a step of the evaluation within the time limit. It converts panics to errors, since authors and consumers control
// the input.
func (ev *evaluation) step(id v1alpha1.NodeID, do func() error) (err error) {
	if err := ev.meter.checkTime(); err != nil {
		return &engine.ExpressionError{Node: id, Message: err.Error(), Cause: err}
	}
	ev.meter.start()
	defer func() {
		ev.meter.stop()
		if cause := recover(); cause != nil {
			err = &engine.ExpressionError{Node: id, Message: fmt.Sprintf("internal error: %v", cause)}
		}
	}()
	return do()
}

// Ignored implements engine.Evaluation.
func (ev *evaluation) Ignored(id v1alpha1.NodeID) (bool, error) {
	s := ev.state(id)
	s.undecided = ev.step(id, func() (err error) {
		s.ignored, err = ev.excluded(ev.graph.nodes[id])
		return err
	})
	s.absent = ev.isForAbsent(s.undecided)
	return s.ignored, s.undecided
}

func (ev *evaluation) excluded(n *node) (bool, error) {
	// If one dependency is ignored, the others don't matter.
	var undecided error
	for _, dependency := range n.required() {
		s := ev.state(dependency)
		if s.ignored {
			return true, nil
		}
		if s.undecided != nil && undecided == nil {
			undecided = reason(dependency, s.undecided)
		}
	}
	// Conditions that read no resource can be evaluated before the dependencies are known.
	for _, condition := range n.include {
		if undecided != nil && len(ev.nodesIn(condition)) > 0 {
			continue
		}
		included, err := ev.included(n, condition)
		if err != nil || !included {
			return !included && err == nil, err
		}
	}
	return false, undecided
}

// nodesIn returns the nodes that the expression reads, without those that it reads as none.
func (ev *evaluation) nodesIn(e *expression) []v1alpha1.NodeID {
	var out []v1alpha1.NodeID
	for _, name := range e.references {
		if id := v1alpha1.NodeID(name); ev.graph.nodes[id] != nil && !ev.isNone(e, name) {
			out = append(out, id)
		}
	}
	return out
}

// included evaluates an includeWhen after the resources that it reads are ready.
func (ev *evaluation) included(n *node, condition *expression) (bool, error) {
	for _, id := range ev.nodesIn(condition) {
		if err := ev.available(id); err != nil {
			return false, err
		}
	}
	scope := &scope{evaluation: ev}
	value, err := condition.eval(scope)
	if err != nil {
		return false, ev.failure(n.ID, condition, scope, err)
	}
	included, err := boolean(value)
	if err != nil {
		return false, ev.failed(n.ID, condition, err)
	}
	return included, nil
}

// available returns nil if the node exists and is ready, so that others can read it.
func (ev *evaluation) available(id v1alpha1.NodeID) error {
	s := ev.state(id)
	for _, err := range []error{s.undecided, s.unrendered} {
		if err != nil {
			return reason(id, err)
		}
	}
	if err := ev.readiness(id); err != nil {
		return reason(id, err)
	}
	return nil
}

// reason returns what a dependent node waits for: the value that the node itself waits for, or else the node.
func reason(id v1alpha1.NodeID, err error) error {
	var waiting *engine.Waiting
	if errors.As(err, &waiting) {
		return waiting
	}
	return &engine.Waiting{Node: id}
}

// Observe implements engine.Evaluation.
func (ev *evaluation) Observe(id v1alpha1.NodeID, objects []*unstructured.Unstructured) {
	n, s := ev.graph.nodes[id], ev.state(id)
	s.observed, s.seen = objects, true
	s.absent = n.mayBeAbsent && len(objects) == 0
	ev.secrets = nil
	switch {
	case n.isList():
		items := make([]any, 0, len(objects))
		for _, object := range objects {
			items = append(items, n.types.value(object.Object))
		}
		s.value = items
	case len(objects) > 0:
		s.value = n.types.value(objects[0].Object)
	}
}

// Ready implements engine.Evaluation.
func (ev *evaluation) Ready(id v1alpha1.NodeID) error {
	return ev.step(id, func() error { return ev.readiness(id) })
}

// ReadyElements implements engine.Evaluation.
func (ev *evaluation) ReadyElements(id v1alpha1.NodeID) []error { return ev.state(id).elements }

func (ev *evaluation) readiness(id v1alpha1.NodeID) error {
	s := ev.state(id)
	if !s.checked {
		s.checked, s.ready = true, ev.checkReady(ev.graph.nodes[id], s)
	}
	return s.ready
}

func (ev *evaluation) checkReady(n *node, s *state) error {
	switch {
	case s.value == nil && s.seen && s.reference != nil:
		return &engine.Waiting{Node: n.ID, Missing: n.describeMissing(s.reference)}
	case s.value == nil || len(s.observed) < len(s.objects):
		return &engine.Waiting{Node: n.ID}
	case n.Selects:
		return ev.checkSelected(n, s)
	case n.Collection:
		return ev.checkElements(n, s)
	default:
		return ev.checkObject(n, string(n.ID), s.observed[0])
	}
}

// checkElements evaluates readyWhen for each object of a list. It returns the result of the first one that isn't ready.
func (ev *evaluation) checkElements(n *node, s *state) error {
	var first error
	for i, object := range s.observed {
		err := atIndex(i, ev.checkObject(n, graph.EachVarName, object))
		var waiting *engine.Waiting
		if err != nil && !errors.As(err, &waiting) {
			return err
		}
		if s.elements = append(s.elements, err); first == nil {
			first = err
		}
	}
	return first
}

// checkSelected evaluates readyWhen for the objects that a selector matches: those conditions that read each for every object,
// and the others for the list.
func (ev *evaluation) checkSelected(n *node, s *state) error {
	for _, condition := range n.ready {
		if !slices.Contains(condition.references, graph.EachVarName) {
			if err := ev.holds(n, condition, &scope{evaluation: ev}, nil); err != nil {
				return err
			}
			continue
		}
		for i, object := range s.observed {
			if err := ev.holds(n, condition, ev.scopeOf(n, graph.EachVarName, object), object); err != nil {
				return atIndex(i, err)
			}
		}
	}
	return nil
}

// checkObject evaluates all readyWhen expressions on one object, which is bound to the given name.
func (ev *evaluation) checkObject(n *node, name string, object *unstructured.Unstructured) error {
	scope := ev.scopeOf(n, name, object)
	for _, condition := range n.ready {
		if err := ev.holds(n, condition, scope, object); err != nil {
			return err
		}
	}
	return nil
}

func (ev *evaluation) scopeOf(n *node, name string, object *unstructured.Unstructured) *scope {
	return &scope{evaluation: ev, local: map[string]any{name: n.types.value(object.Object)}}
}

// holds evaluates one readyWhen.
func (ev *evaluation) holds(n *node, condition *expression, scope *scope, object *unstructured.Unstructured) error {
	value, err := condition.eval(scope)
	if err != nil {
		return ev.unready(n, condition, object, err)
	}
	ready, err := boolean(value)
	switch {
	case err != nil:
		return ev.failed(n.ID, condition, err)
	case !ready:
		return &engine.Waiting{Node: n.ID, Expression: condition.source, ReadyWhen: true}
	default:
		return nil
	}
}
