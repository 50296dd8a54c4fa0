package engine

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// maxKey is the length of a key in bytes. Each row has one.
const maxKey = 253

// Route says which objects of an answer are a node's.
type Route struct {
	Node v1alpha1.NodeID
	GVK  schema.GroupVersionKind
	// Keys are patterns in which * stands for any text. Without any, all keys match.
	Keys []string
}

// NodeFor returns the node that takes an object of an answer; false if none does.
func (p *Pipeline) NodeFor(kind schema.GroupVersionKind, key string) (v1alpha1.NodeID, bool) {
	for _, route := range p.Routes {
		if route.takes(kind, key) && p.mayTake(route, key) {
			return route.Node, true
		}
	}
	return "", false
}

func (r Route) takes(kind schema.GroupVersionKind, key string) bool {
	return r.GVK == kind && (len(r.Keys) == 0 || slices.ContainsFunc(r.Keys, func(pattern string) bool { return matchesKey(pattern, key) }))
}

func matchesKey(pattern, key string) bool {
	parts := strings.Split(pattern, "*")
	rest, matches := strings.CutPrefix(key, parts[0])
	if len(parts) == 1 {
		return matches && rest == ""
	}
	for _, part := range parts[1 : len(parts)-1] {
		_, after, found := strings.Cut(rest, part)
		rest, matches = after, matches && found
	}
	return matches && strings.HasSuffix(rest, parts[len(parts)-1])
}

// producedObject is a checked copy of an object of an answer.
type producedObject struct {
	key    string
	object *unstructured.Unstructured
	ready  Verdict
	// generateName is what the function has set, if anything.
	generateName string
}

// route checks the objects of an answer, and returns those of each node, sorted by key.
func (r *production) route(answer *Answer) (map[v1alpha1.NodeID][]producedObject, error) {
	routed := make(map[v1alpha1.NodeID][]producedObject, len(r.Routes))
	for _, key := range slices.Sorted(maps.Keys(answer.Objects)) {
		id, object, err := r.routeOne(key, answer.Objects[key])
		if err != nil {
			return nil, &BadAnswerError{Message: Truncated(fmt.Sprintf("object %q: %v", key, err))}
		}
		if answer.Ready == VerdictReady {
			object.ready = VerdictReady
		}
		routed[id] = append(routed[id], object)
	}
	return routed, nil
}

func (r *production) routeOne(key string, desired DesiredObject) (v1alpha1.NodeID, producedObject, error) {
	if key == "" || len(key) > maxKey {
		return "", producedObject{}, fmt.Errorf("expected a key of 1 to %d bytes", maxKey)
	}
	if desired.Object == nil || desired.Object.GetKind() == "" || desired.Object.GetAPIVersion() == "" {
		return "", producedObject{}, errors.New("it has no apiVersion or no kind")
	}
	kind := desired.Object.GroupVersionKind()
	node, isTaken := r.NodeFor(kind, key)
	switch {
	case isTaken:
	case slices.ContainsFunc(r.Routes, func(route Route) bool { return route.GVK == kind }):
		return "", producedObject{}, fmt.Errorf("no resource of the blueprint takes a %s with this key: add it to produced.keys", kind.Kind)
	default:
		return "", producedObject{}, fmt.Errorf("its kind is not declared: the blueprint needs a resource with produced: {apiVersion: %q, kind: %q}",
			desired.Object.GetAPIVersion(), desired.Object.GetKind())
	}
	object := &unstructured.Unstructured{Object: copyObject(desired.Object.Object)}
	produced := producedObject{key: key, object: object, ready: desired.Ready, generateName: object.GetGenerateName()}
	return node, produced, r.clean(object)
}

// serverMetadata are the fields that an API server sets. A function may have copied them from an observed object.
var serverMetadata = []string{
	"creationTimestamp", "deletionGracePeriodSeconds", "deletionTimestamp", "generateName", "generation", "managedFields", "resourceVersion",
	"selfLink", "uid",
}

// clean removes from an object what isn't the function's to say, and rejects metadata that templates can't have either.
func (r *production) clean(object *unstructured.Unstructured) error {
	delete(object.Object, "status")
	metadata, isObject := object.Object["metadata"].(map[string]any)
	if !isObject {
		if object.Object["metadata"] != nil {
			return errors.New("metadata is not an object")
		}
		metadata = map[string]any{}
		object.Object["metadata"] = metadata
	}
	maps.DeleteFunc(metadata, func(name string, value any) bool { return value == nil || slices.Contains(serverMetadata, name) })
	if _, _, err := unstructured.NestedString(metadata, "name"); err != nil {
		return errors.New("metadata.name is not a string")
	}
	for _, name := range []string{"labels", "annotations"} {
		if err := r.cleanMarks(metadata, name); err != nil {
			return err
		}
	}
	if finalizers, _, err := unstructured.NestedStringSlice(metadata, "finalizers"); err != nil || slices.ContainsFunc(finalizers, r.isReserved) {
		return errors.New("metadata.finalizers: expected a list of names without a reserved prefix")
	}
	// A garbage collector would delete the child if the owner is on another plane, or is deleted.
	for _, owner := range object.GetOwnerReferences() {
		if owner.UID != r.naming.instance.GetUID() && !IsBinding(owner) && (r.Composite == nil || owner.UID != r.identity().UID) {
			return errors.New("metadata.ownerReferences: functions can't set owners")
		}
	}
	delete(metadata, "ownerReferences")
	return nil
}

func (r *production) cleanMarks(metadata map[string]any, name string) error {
	marks, isMap := metadata[name].(map[string]any)
	if !isMap && metadata[name] != nil {
		return fmt.Errorf("metadata.%s is not a map", name)
	}
	for _, key := range slices.Sorted(maps.Keys(marks)) {
		switch _, isText := marks[key].(string); {
		case marks[key] == nil, key == v1alpha1.AnnotationConsumerCluster, key == v1alpha1.AnnotationCluster, strings.HasPrefix(key, v1alpha1.LabelPrefixClaims):
			delete(marks, key) // copied from the instance, or from an object that is read
		case r.isReserved(key):
			return fmt.Errorf("metadata.%s[%q]: the prefix is reserved", name, key)
		case !isText:
			return fmt.Errorf("metadata.%s[%q] is not a string", name, key)
		}
	}
	return nil
}

// maxExactNumber is the largest whole number that the protocol's doubles have without gaps.
const maxExactNumber = 1 << 53

// copyObject is a deep copy in which whole numbers are integers: the protocol only has doubles.
func copyObject(object map[string]any) map[string]any {
	out := make(map[string]any, len(object))
	for key, value := range object {
		out[key] = copyValue(value)
	}
	return out
}

func copyValue(value any) any {
	switch v := value.(type) {
	case map[string]any:
		return copyObject(v)
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = copyValue(v[i])
		}
		return out
	case float64:
		if whole, is := WholeNumber(v); is {
			return whole
		}
	}
	return value
}

// WholeNumber returns the integer that a double of the protocol stands for; false if it has a fraction, or is too large to be exact.
func WholeNumber(number float64) (int64, bool) {
	if number != math.Trunc(number) || math.Abs(number) > maxExactNumber {
		return 0, false
	}
	return int64(number), true
}

// ignoredConditions are the types that functions can't set: krop's own, and those that Crossplane ignores.
var ignoredConditions = []string{
	"", v1alpha1.ConditionReady, v1alpha1.ConditionProgressing, v1alpha1.ConditionSynced, v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled,
	v1alpha1.ConditionResponsive, "Healthy", "UpToDate",
}

// joinConditions adds those of the answer's conditions whose types the author's don't have. The answer may be nil.
func (a *Answer) joinConditions(authors []Condition) []Condition {
	if a == nil {
		return authors
	}
	joined := authors
	for _, c := range a.Conditions {
		if c.Status != conditionTrue && c.Status != conditionFalse {
			c.Status = conditionUnknown
		}
		c.Message = Truncated(c.Message)
		switch at := slices.IndexFunc(joined, func(other Condition) bool { return other.Type == c.Type }); {
		case slices.Contains(ignoredConditions, c.Type):
		case at < 0:
			joined = append(joined, c)
		case at >= len(authors):
			joined[at] = c
		}
	}
	return joined
}
