package crossplane

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// learned is what flags and examples add to the findings in the inputs. The APIs of a claim and of its composite share it.
type learned struct {
	objects []*object
	reads   []requirement
	// ran says that an example has passed the pipeline.
	ran bool
}

// Produces records that a function returns an object of a kind. The namespace is a literal. It and the key may be empty.
func (a *API) Produces(gvk schema.GroupVersionKind, namespace, key string) {
	isKnown := func(o *object) bool { return o.gvk == gvk && (key == "" || overlap(o.slot().key, key)) }
	if slices.ContainsFunc(a.producedObjects(), isKnown) {
		return
	}
	o := &object{gvk: gvk, key: key}
	if namespace != "" {
		o.values = []fieldValue{{path: "metadata.namespace", text: namespace}}
	}
	a.learned.objects = append(a.learned.objects, o)
}

// connectionSecretType is that of the Secret that function-patch-and-transform makes of connection details.
const connectionSecretType = "connection.crossplane.io/v1alpha1"

// Returned records an object of the answer for an example. Its namespace counts as computed if it has a text of the example.
func (a *API) Returned(example *unstructured.Unstructured, key string, returned *unstructured.Unstructured) {
	if returned.Object["type"] == connectionSecretType && a.anyStep(func(s step) bool { return s.found.connects }) {
		return // addConnection declares it
	}
	raw, _ := example.MarshalJSON() // it was read from JSON
	texts, _ := scalarsOf("", escapeControls(string(raw)))
	namespace, before := returned.GetNamespace(), len(a.learned.objects)
	a.Produces(returned.GroupVersionKind(), namespace, key)
	isPart := func(v fieldValue) bool { return strings.Contains("-"+namespace+"-", "-"+v.text+"-") }
	if len(a.learned.objects) > before && namespace != "" && (strings.HasPrefix(namespace, "krop-") || slices.ContainsFunc(texts, isPart)) {
		a.learned.objects[before].values[0].source = "the example"
	}
}

// Ran records that the functions have answered for an example.
func (a *API) Ran() { a.learned.ran = true }

// Requires records that a function asks for objects of a kind. If its inputs say what it reads, they are more exact.
func (a *API) Requires(function string, gvk schema.GroupVersionKind) {
	isKind := func(r requirement) bool { return r.gvk() == gvk }
	isRead := a.anyStep(func(s step) bool {
		return FunctionName(s.FunctionRef.Name) == function && slices.ContainsFunc(s.found.reads, isKind)
	})
	if !isRead && !slices.ContainsFunc(a.learned.reads, isKind) {
		a.learned.reads = append(a.learned.reads, requirement{typeRef: typeRef{gvk.GroupVersion().String(), gvk.Kind}})
	}
}

func (a *API) anyStep(is func(step) bool) bool {
	return slices.ContainsFunc(a.compositions, func(c *composition) bool { return slices.ContainsFunc(c.Spec.Pipeline, is) })
}

func (a *API) producedObjects() (all []*object) {
	for _, c := range a.compositions {
		all = append(all, c.objects...)
	}
	return append(all, a.learned.objects...)
}

// producedKinds are in the order in which they became known.
func (a *API) producedKinds() (all []schema.GroupVersionKind) {
	for _, o := range a.producedObjects() {
		if !slices.Contains(all, o.gvk) {
			all = append(all, o.gvk)
		}
	}
	return all
}

func (a *API) allReads() []requirement {
	all := slices.Clone(a.learned.reads)
	for _, c := range a.compositions {
		for _, s := range c.Spec.Pipeline {
			all = slices.Concat(all, s.found.reads, s.Requirements.Resources)
		}
	}
	return all
}

// kinds are all that the functions produce or read.
func (a *API) kinds() []schema.GroupVersionKind {
	all := a.producedKinds()
	for _, r := range a.allReads() {
		all = append(all, r.gvk())
	}
	return all
}

const findKinds = "name them by --produces, or run it by --example and --function"

// checkKinds reports the steps whose kinds may be missing. A blueprint that declares none would reject every instance.
func (b *builder) checkKinds() {
	none, opaque := len(b.producedKinds()) == 0, false
	for _, c := range b.compositions {
		for _, s := range c.Spec.Pipeline {
			switch opaque = opaque || !s.found.complete; {
			case s.found.complete:
			case none && !b.learned.ran:
				b.found = append(b.found, *fatal(c.object, s.at, "the blueprint has no resource for the objects of this step, since their kinds are not known: "+findKinds))
			case b.learned.ran:
				b.note(c.object, s.at, "an example only shows the branches that it takes: if this step produces other kinds, name them by --produces")
			default:
				b.note(c.object, s.at, "this step may produce or read kinds that the blueprint lacks: "+findKinds)
			}
		}
	}
	if none && !opaque {
		b.notePipeline("no step produces an object, so instances have no children: if they should, name the kinds by --produces")
	}
}
