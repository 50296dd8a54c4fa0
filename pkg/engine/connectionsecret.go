package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

const (
	connectionSecretType = "connection.crossplane.io/v1alpha1"
	// patchedSecretSuffix follows the composite's name in the key of the Secret that function-patch-and-transform makes.
	patchedSecretSuffix = "-connection-secret"
	// noValue is what a Go template prints for a detail that isn't there yet. It is not base64, so no API server accepts it.
	noValue = "<no value>"
)

// isConnection says whether a route is that of the consumer's Secret. Its other keys are of Secrets that are copied into that one.
func (p *Pipeline) isConnection(route Route) bool {
	return p.Composite != nil && route.GVK == connectionKind && slices.Contains(route.Keys, v1alpha1.KeyConnectionSecret)
}

func (p *Pipeline) isLegacy() bool {
	return p.Composite != nil && p.Composite.Scope == v1alpha1.CompositeLegacyCluster
}

// connectionRoute is nil if consumers get no Secret.
func (p *Pipeline) connectionRoute() *Route {
	if at := slices.IndexFunc(p.Routes, p.isConnection); at >= 0 {
		return &p.Routes[at]
	}
	return nil
}

// mayTake keeps the consumer's Secret and its route for each other. Details on the host need a route that asks for them.
func (p *Pipeline) mayTake(route Route, key string) bool {
	if p.Composite != nil && composite.IsDetailsKey(key) && !slices.ContainsFunc(route.Keys, composite.IsDetailsKey) {
		return false
	}
	return p.Composite == nil || p.isConnection(route) == p.isConnectionKey(key)
}

func (p *Pipeline) isConnectionKey(key string) bool {
	return p.Composite != nil && key == v1alpha1.KeyConnectionSecret
}

// withConnection returns the answer with the consumer's Secret, and notes in the plan what that lacks.
func (r *production) withConnection(answer *Answer) *Answer {
	if r.connection.composite == "" {
		return answer
	}
	out := *answer
	out.Objects = make(map[string]DesiredObject, len(answer.Objects)+1)
	for _, key := range slices.Sorted(maps.Keys(answer.Objects)) {
		desired := answer.Objects[key]
		if desired.Object != nil {
			desired.Object = r.withNestedRef(key, r.withoutUnknownValues(key, desired.Object))
		}
		out.Objects[key] = desired
	}
	if route := r.connectionRoute(); route != nil {
		r.deliver(route, &out)
	}
	r.copyNestedDetails(answer, &out)
	r.storeOwnDetails(&out)
	return &out
}

// withoutUnknownValues lets a Secret be written before all details are there. It keeps the values that it has.
func (r *production) withoutUnknownValues(key string, object *unstructured.Unstructured) *unstructured.Unstructured {
	if !isSecret(object) {
		return object
	}
	out := &unstructured.Unstructured{Object: copyObject(object.Object)}
	data, _ := out.Object[secretData].(map[string]any)
	present := encodedData(cmp.Or(r.input.Adoptions[key].Object, r.input.Observed[r.known[key]]))
	for _, name := range slices.Sorted(maps.Keys(data)) {
		if data[name] != noValue {
			continue
		}
		r.plan.lacksDetails = cmp.Or(r.plan.lacksDetails, r.connection.lacking, fmt.Sprintf("the pipeline has no value for %q in its Secret %q yet", name, key))
		if data[name] = present[name]; data[name] == nil {
			delete(data, name)
		}
	}
	return out
}

// encodedData is nil for nil.
func encodedData(secret *unstructured.Unstructured) (data map[string]any) {
	if secret != nil {
		data, _ = WithData(secret).Object[secretData].(map[string]any)
	}
	return data
}

// withNestedRef has a cluster-scoped nested instance write its Secret beside its parent's. Functions name a namespace of the host.
func (r *production) withNestedRef(key string, object *unstructured.Unstructured) *unstructured.Unstructured {
	id, isTaken := r.NodeFor(object.GroupVersionKind(), key)
	if !isTaken || composite.ConnectionSecretOf(object).Name == "" {
		return object
	}
	if node := r.plan.Node(id); node.Target != v1alpha1.TargetConsumer || node.Namespaced || !r.hasInstances(node.Node) {
		return object
	}
	out := &unstructured.Unstructured{Object: copyObject(object.Object)}
	_ = unstructured.SetNestedField(out.Object, r.connectionNamespace(), "spec", composite.ConnectionField, "namespace") // the name was found there
	return out
}

// connectionNamespace is that of the Secret in the consumer's workspace.
func (r *production) connectionNamespace() string {
	return cmp.Or(composite.ConnectionSecretOf(r.naming.instance).Namespace, metav1.NamespaceDefault)
}

// deliver adds the consumer's Secret to an answer.
func (r *production) deliver(route *Route, answer *Answer) {
	isLegacy, asked := r.isLegacy(), composite.ConnectionSecretOf(r.naming.instance).Name
	returned := r.takeSources(route, answer)
	sources := slices.Clone(returned)
	if isLegacy && asked != "" {
		sources = slices.Insert(sources, 0, secretOfDetails(r.ownDetails()), secretOfDetails(answer.Details))
	}
	if isLegacy && len(sources) == 0 {
		return
	}
	// A provider may know a password only once. So Crossplane never removes a detail of a legacy composite.
	var kept *unstructured.Unstructured
	if isLegacy || r.connection.lacking != "" || r.plan.lacksDetails != "" {
		kept = r.connection.delivered
	}
	data := r.mergedDetails(append([]*unstructured.Unstructured{kept}, sources...))
	r.plan.lacksDetails = cmp.Or(r.plan.lacksDetails, r.awaitedDetails(data))
	first := cmp.Or(cmp.Or(sources...), kept)
	if first == nil {
		return
	}
	own := r.naming.instance.GetName()
	name := cmp.Or(asked, strings.ReplaceAll(first.GetName(), r.connection.composite, own), own+"-connection")
	if !r.reachesConsumer(route, answer, name) {
		answer.Objects[v1alpha1.KeyConnectionSecret] = DesiredObject{Object: r.secretLike(first, name, data), Ready: VerdictReady}
	}
	r.storeClaimSecret(answer, name, returned)
}

// isSource goes by the key alone. By its name, a consumer could ask for any Secret of the pipeline.
func (r *production) isSource(route *Route, key string, object *unstructured.Unstructured) bool {
	return object != nil && isSecret(object) && (route.takes(connectionKind, key) || key == r.connection.composite+patchedSecretSuffix)
}

// takeSources returns the Secrets of an answer that are meant for the consumer. It leaves those in it that another node takes, since
// their siblings may need them.
func (r *production) takeSources(route *Route, answer *Answer) (sources []*unstructured.Unstructured) {
	for _, key := range slices.Sorted(maps.Keys(answer.Objects)) {
		if object := answer.Objects[key].Object; r.isSource(route, key, object) {
			sources = append(sources, object)
			if id, isTaken := r.NodeFor(connectionKind, key); !isTaken || id == route.Node {
				delete(answer.Objects, key)
			}
		}
	}
	return sources
}

// reachesConsumer says whether a source is in the place of the copy.
func (r *production) reachesConsumer(route *Route, answer *Answer, name string) bool {
	for key, desired := range answer.Objects {
		if !r.isSource(route, key, desired.Object) || cmp.Or(r.known[key].Name, desired.Object.GetName()) != name {
			continue
		}
		if id, _ := r.NodeFor(connectionKind, key); r.plan.Node(id).Target == v1alpha1.TargetConsumer {
			return true
		}
	}
	return false
}

func secretOfDetails(details map[string][]byte) *unstructured.Unstructured {
	data := make(map[string]any, len(details))
	for key, value := range details {
		data[key] = encode(string(value))
	}
	return &unstructured.Unstructured{Object: map[string]any{"type": connectionSecretType, secretData: data}}
}

func (r *production) secretLike(source *unstructured.Unstructured, name string, data map[string]any) *unstructured.Unstructured {
	secret := &unstructured.Unstructured{Object: map[string]any{"type": source.Object["type"]}}
	secret.SetGroupVersionKind(connectionKind)
	secret.SetName(name)
	secret.SetNamespace(r.connectionNamespace())
	secret.SetLabels(source.GetLabels())
	secret.SetAnnotations(source.GetAnnotations())
	if len(data) > 0 {
		secret.Object[secretData] = data
	}
	return secret
}

// mergedDetails has the keys that consumers may get. The last Secret wins.
func (r *production) mergedDetails(secrets []*unstructured.Unstructured) map[string]any {
	allowed, data := r.Composite.ConnectionSecretKeys, map[string]any{}
	for _, secret := range secrets {
		for key, value := range encodedData(secret) {
			if value != nil && (len(allowed) == 0 || slices.Contains(allowed, key)) {
				data[key] = value
			}
		}
	}
	return data
}

// awaitedDetails describes a child's Secret that the instance has to wait for; empty if there is none. A key that is missing is no reason
// by itself: definitions list the keys of all their Compositions.
func (r *production) awaitedDetails(data map[string]any) string {
	switch listed := r.Composite.ConnectionSecretKeys; {
	case len(listed) == 0:
		return r.connection.due
	case slices.ContainsFunc(listed, func(key string) bool { return data[key] == nil }):
		return r.connection.lacking
	default:
		return ""
	}
}
