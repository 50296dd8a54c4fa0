package crossplane

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	namespaceKind = corev1.SchemeGroupVersion.WithKind("Namespace")
	secretKind    = corev1.SchemeGroupVersion.WithKind("Secret")
)

// maxKeys is the most patterns that the compiler accepts for one resource.
const maxKeys = 100

// placement is what sets the objects of one produced resource apart from others of their kind.
type placement struct {
	// ordered is the key of a slot that a Usage names. Such a slot shares no resource, or more objects would wait than have to.
	ordered   string
	namespace string
}

func (p placement) compare(other placement) int {
	return cmp.Or(cmp.Compare(p.ordered, other.ordered), cmp.Compare(p.namespace, other.namespace))
}

type placedKey struct {
	placement
	key string
}

// addProduced declares all that the functions return.
func (b *builder) addProduced() {
	copies := b.addDetails() // before any resource that takes all Secrets
	b.addConnection()
	after, ordered, resources := b.orderByUsages(), sets.New[slot](), map[slot]v1alpha1.Resource{}
	for user, used := range after {
		ordered.Insert(user).Insert(used...)
	}
	for _, gvk := range b.producedKinds() {
		if gvk.GroupKind() == b.definition.kind() {
			b.found = append(b.found, *fatal(b.compositions[0].object, "spec.compositeTypeRef", "a blueprint can't produce its own kind: give the children another"))
			continue
		}
		if isUsage(gvk) {
			b.notePipeline("a function computes a %s, which needs Crossplane's controller on the host: remove it there, and order its objects by produced.after", gvk.Kind)
		}
		b.addKind(gvk, b.placeKeys(gvk, ordered), resources)
	}
	for user, used := range after {
		ids := sets.New[string]()
		for _, each := range used {
			ids.Insert(resources[each].ID)
			if id, has := copies[each]; has { // the user may need the Secret for its deletion
				ids.Insert(id)
			}
		}
		if produced := resources[user].Produced; produced != nil {
			produced.After = sets.List(ids)
		}
	}
}

// placeKeys returns the keys of a kind, the most specific first.
func (b *builder) placeKeys(gvk schema.GroupVersionKind, ordered sets.Set[slot]) (keys []placedKey) {
	for _, o := range b.producedObjects() {
		if o.gvk != gvk {
			continue
		}
		placed := placedKey{placement{namespace: b.literalNamespace(o)}, o.slot().key}
		if ordered.Has(o.slot()) {
			placed.ordered = placed.key
		}
		if i := slices.IndexFunc(keys, func(known placedKey) bool { return known.key == placed.key }); i < 0 {
			keys = append(keys, placed)
		} else if keys[i].namespace != placed.namespace {
			if b.onHost(gvk) {
				b.notePipeline("the %s is not always in the namespace %q, so it goes to isolated namespaces: give each namespace its own key",
					o.title(), cmp.Or(placed.namespace, keys[i].namespace))
			}
			keys[i].namespace = ""
		}
	}
	vagueness := func(key string) float64 { // 0 for an exact key, 1 for any key
		return float64(min(strings.Count(key, anyText), 1)) / float64(1+len(strings.ReplaceAll(key, anyText, "")))
	}
	slices.SortStableFunc(keys, func(x, y placedKey) int {
		return cmp.Or(cmp.Compare(vagueness(x.key), vagueness(y.key)), x.compare(y.placement))
	})
	return keys
}

// addKind adds the resources of one kind. The last has no keys, so that it also takes objects that the import has not seen.
func (b *builder) addKind(gvk schema.GroupVersionKind, keys []placedKey, resources map[slot]v1alpha1.Resource) {
	rest := keys[len(keys)-1]
	if rest.key != anyText {
		rest = slices.MinFunc(keys, func(x, y placedKey) int { return x.compare(y.placement) })
	}
	var last v1alpha1.Resource
	var lastPlace placement
	for i, each := range keys {
		hides := func(later placedKey) bool { return later.placement != rest.placement && overlap(later.key, each.key) }
		if each.placement == rest.placement && !slices.ContainsFunc(keys[i+1:], hides) {
			continue
		}
		if last.Produced == nil || lastPlace != each.placement || len(last.Produced.Keys) == maxKeys {
			name := identifier(cmp.Or(each.ordered, each.namespace, each.key)+"-"+plural(gvk.Kind), "the")
			last, lastPlace = b.addProducedIn(name, gvk, each.namespace), each.placement
		}
		last.Produced.Keys, resources[slot{gvk, each.key}] = append(last.Produced.Keys, each.key), last
	}
	last = b.addProducedIn(plural(gvk.Kind), gvk, rest.namespace)
	if _, has := resources[slot{gvk, rest.key}]; !has {
		resources[slot{gvk, rest.key}] = last
	}
}

func (b *builder) addProducedIn(name string, gvk schema.GroupVersionKind, namespace string) v1alpha1.Resource {
	resource := v1alpha1.Resource{
		Target:   b.targetOf(gvk),
		Produced: &v1alpha1.Produced{APIVersion: gvk.GroupVersion().String(), Kind: gvk.Kind, Namespace: namespace},
	}
	if b.isManaged(gvk) {
		resource.HoldsData = new(true) // deleting it deletes a database or a bucket in some cloud
	} else if isOfProvider(gvk) && strings.HasSuffix(gvk.Kind, "ProviderConfig") && b.onHost(gvk) {
		resource.HoldsData = new(false)
	}
	resource.ID = b.add(name, resource)
	b.idOfKind[gvk] = resource.ID
	return resource
}

// literalNamespace is the existing namespace that the author has chosen for an object; empty if there is none.
func (b *builder) literalNamespace(o *object) string {
	namespace := o.literal("metadata.namespace")
	creates := func(other *object) bool {
		return other.gvk == namespaceKind && other.literal("metadata.name") == namespace
	}
	if namespace == "" || b.definition.namespaced() || !b.isNamespaced(o.gvk) || slices.ContainsFunc(b.producedObjects(), creates) {
		return ""
	}
	return namespace
}
