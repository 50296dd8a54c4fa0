package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// maxRounds bounds the plans of a simulation, beyond one for each resource. It allows the 32 calls of a pipeline that the server does.
const maxRounds = 64

var errUnsettled = errors.New("the children change each time that they are rendered")

// simulation plans an instance as if each rendered child were created at once, and no controller ran. It is the only loop of
// the commands that need no server.
type simulation struct {
	program  *engine.Program
	instance *unstructured.Unstructured
	// objects are those of the files. They are merged over the children. used gets those that are found.
	objects givenObjects
	used    objectSet
	// functions may be nil. Produced resources wait then.
	functions *localFunctions
	// onlyGiven says that no child is created and no status is stored: only the objects exist, as they are.
	onlyGiven bool
	// patch returns more fields for a node's child, or for the object that it reads; nil for none. It may be nil itself.
	patch func(node *engine.NodePlan, index int) map[string]any
	// inventory is set if the simulation is that of the instance's deletion.
	inventory []v1alpha1.ComposedResource
	// observed are the children that exist. It may start with those of an earlier simulation.
	observed engine.Observed

	// keyed are the given objects that have the key of a produced child.
	keyed engine.Observed
	read  engine.ReadResults
}

// withOnlyGiven returns a new simulation of the same files that creates nothing.
func (s *simulation) withOnlyGiven() *simulation {
	return &simulation{program: s.program, instance: s.instance, objects: s.objects, used: s.used, functions: s.functions, onlyGiven: true}
}

// run plans until nothing changes. Its only error is errUnsettled.
func (s *simulation) run(ctx context.Context) (plan *engine.Plan, _ error) {
	s.keyed, s.read = observeProduced(s.program, s.instance, s.objects, s.used), engine.ReadResults{}
	if s.functions != nil {
		s.functions.traces = nil
	}
	if s.observed == nil {
		s.observed = maps.Clone(s.keyed)
	}
	input := engine.PlanInput{Replies: map[string]engine.Reply{}, AcceptEmpty: true, FromFiles: true, Deleting: s.inventory}
	if !s.onlyGiven && s.program.Pipeline == nil { // functions have to see each level
		input.Create = s.create
	}
	for range maxRounds + len(s.program.Nodes) {
		input.Observed, input.Read = maps.Clone(s.observed), maps.Clone(s.read)
		plan = s.program.PlanWith(s.instance, offlineConsumer, input)
		s.apply(plan)
		switch {
		case !reflect.DeepEqual(input.Observed, s.observed) || !reflect.DeepEqual(input.Read, s.read):
		case plan.Call != nil && s.functions != nil:
			input.Replies[plan.Call.Hash] = s.functions.run(ctx, plan.Call)
		case !s.onlyGiven && plan.Answer != nil && !reflect.DeepEqual(input.Status, plan.Status): // functions pass values on through it
			input.Status = plan.Status
		default:
			return plan, nil
		}
	}
	return plan, errUnsettled
}

func (s *simulation) apply(plan *engine.Plan) {
	for i := range plan.Nodes {
		for index, child := range plan.Nodes[i].Children {
			if s.onlyGiven {
				s.observeGiven(child)
			} else {
				s.create(&plan.Nodes[i], index)
			}
		}
	}
	patches := map[engine.ReferenceKey]map[string]any{} // two resources may read one object
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.Reference != nil && !node.Selects {
			if patch := s.patchOf(node, 0); patch != nil {
				patches[node.Reference.Key()] = mergeFields(patches[node.Reference.Key()], patch)
			}
		}
	}
	for _, node := range slices.Concat(plan.Nodes, plan.Connections) {
		if node.Reference != nil {
			key := node.Reference.Key()
			s.read[key] = engine.ReadResult{Objects: s.lookUp(&node, patches[key])}
		}
	}
}

func (s *simulation) patchOf(node *engine.NodePlan, index int) map[string]any {
	if s.patch == nil {
		return nil
	}
	return s.patch(node, index)
}

func (s *simulation) observeGiven(child engine.Child) {
	for _, given := range s.objects.sameAs(child.Object) {
		s.observed[child.Key] = cmp.Or(s.observed[child.Key], given)
		s.used.Insert(given)
	}
}

func (s *simulation) create(node *engine.NodePlan, index int) *unstructured.Unstructured {
	child := node.Children[index]
	object := engine.WithData(child.Object).DeepCopy()
	object.SetGeneration(1)
	object.SetCreationTimestamp(s.instance.GetCreationTimestamp())
	if !node.Composed { // a connection Secret in the files may name any UID as its controller
		object.SetUID(standInUID(child.Key))
	}
	for key, given := range s.keyed {
		if given.GetAnnotations()[v1alpha1.AnnotationProducedKey] == child.ProducedKey && key.GroupResource == child.Key.GroupResource {
			mergeOver(object, given.Object)
			delete(s.observed, key) // it may lack the namespace
		}
	}
	for _, given := range slices.Backward(s.objects.sameAs(child.Object)) { // the first one wins
		mergeOver(object, given.Object)
		s.used.Insert(given)
	}
	mergeOver(object, s.patchOf(node, index))
	object.SetNamespace(child.Key.Namespace)
	object.SetName(child.Key.Name)
	s.observed[child.Key] = object
	return object
}

// lookUp finds what a node reads among the children and the given objects. With a patch, the object exists in any case.
func (s *simulation) lookUp(node *engine.NodePlan, patch map[string]any) []*unstructured.Unstructured {
	var candidates []*unstructured.Unstructured
	for key, child := range s.observed {
		if !s.onlyGiven && key.Target == node.Target {
			candidates = append(candidates, child)
		}
	}
	for _, given := range matching(node, s.objects.ofKind(node.GVK.Kind)) {
		s.used.Insert(given)
		if !slices.ContainsFunc(candidates, func(other *unstructured.Unstructured) bool { return isSameObject(other, given) }) {
			candidates = append(candidates, engine.WithData(given))
		}
	}
	found := matching(node, candidates)
	if patch == nil {
		return found
	}
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(node.GVK)
	object.SetNamespace(node.Reference.Namespace)
	object.SetName(node.Reference.Name)
	for _, existing := range found {
		mergeOver(object, existing.Object)
	}
	mergeOver(object, patch)
	return []*unstructured.Unstructured{object}
}

func matching(node *engine.NodePlan, objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	var found []*unstructured.Unstructured
	for _, object := range objects {
		if object.GroupVersionKind() == node.GVK && node.Reference.Matches(object.GetNamespace(), object.GetName(), labels.Set(object.GetLabels())) {
			found = append(found, object)
		}
	}
	slices.SortFunc(found, func(a, b *unstructured.Unstructured) int {
		return strings.Compare(a.GetNamespace()+"/"+a.GetName(), b.GetNamespace()+"/"+b.GetName())
	})
	return found
}

func isSameObject(a, b *unstructured.Unstructured) bool { return nameOf(a) == nameOf(b) }

// standInUID is the same in each run, and can't be taken for a real one.
func standInUID(key v1alpha1.ObjectKey) types.UID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s/%s/%s", key.Target, key.GroupResource, key.Namespace, key.Name))
	return types.UID(fmt.Sprintf("00000000-0000-0000-0000-%x", sum[:6]))
}

// mergeOver also turns a Secret's stringData into data, as an API server does.
func mergeOver(object *unstructured.Unstructured, patch map[string]any) {
	object.Object = mergeFields(object.Object, patch)
	object.Object = engine.WithData(object).Object
}

// mergeFields is a JSON merge patch on decoded values, so that no round has to encode all children. It changes neither argument.
func mergeFields(base, patch map[string]any) map[string]any {
	out := make(map[string]any, len(base))
	maps.Copy(out, base)
	for name, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(out, name)
		case map[string]any:
			below, _ := out[name].(map[string]any)
			out[name] = mergeFields(below, value)
		default:
			out[name] = value
		}
	}
	return out
}
