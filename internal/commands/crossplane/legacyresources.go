package crossplane

import (
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// addRequired lets the functions ask for any object of a kind, since they compute the names.
func (b legacyBuilder) addRequired(gvk schema.GroupVersionKind) {
	id := b.addRead("existing"+upperFirst(plural(gvk.Kind)), v1alpha1.Resource{
		Target: b.targetOf(gvk),
		ExternalRef: &v1alpha1.ExternalRef{
			APIVersion: gvk.GroupVersion().String(), Kind: gvk.Kind, Metadata: v1alpha1.ExternalRefMetadata{Selector: runtime.RawExtension{Raw: []byte("{}")}},
		},
	})
	b.spec.Pipeline.Reads = append(b.spec.Pipeline.Reads, id)
	b.notePipeline("the resource %q reads every %s: narrow its selector to what the functions need", id, gvk.Kind)
}

// addProduced adds one resource for each namespace whose objects can be told by their keys. The last one gets all other objects.
func (b legacyBuilder) addProduced(kind *producedKind) {
	if kind.gvk.GroupKind() == b.GVK().GroupKind() {
		b.found = append(b.found, *fatal(b.compositions[0].object, "spec.compositeTypeRef", "a blueprint can't produce its own kind: give the children another"))
		return
	}
	if !b.isNamespaced(kind.gvk) {
		b.addProducedIn(kind.gvk, "", nil)
		return
	}
	rest := ""
	namespaces := slices.Sorted(maps.Keys(kind.keys))
	if i := slices.IndexFunc(namespaces, func(namespace string) bool { return len(kind.keys[namespace]) == 0 }); len(namespaces) > 0 {
		rest = namespaces[max(i, 0)]
	}
	for _, namespace := range namespaces {
		switch keys := kind.keys[namespace]; {
		case namespace == rest:
		case len(keys) == 0:
			b.notePipeline("a %s for the namespace %q goes to %q: add a resource with its keys", kind.gvk.Kind, namespace, rest)
		default:
			b.addProducedIn(kind.gvk, namespace, keys)
		}
	}
	inWorkspace := b.spec.DefaultTarget == "" || b.targetOf(kind.gvk) != ""
	if rest == "" && inWorkspace && !b.definition.namespaced() {
		rest = metav1.NamespaceDefault
		b.notePipeline("each %s goes to the namespace %q: the blueprint chooses it, not the function", kind.gvk.Kind, rest)
	}
	b.addProducedIn(kind.gvk, rest, nil)
}

// readyCondition holds a managed resource back until its provider has seen it. Without a status, it would count as ready.
const readyCondition = `${each.?status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "True")}`

func (b legacyBuilder) addProducedIn(gvk schema.GroupVersionKind, namespace string, keys []string) {
	resource := v1alpha1.Resource{
		Target:   b.targetOf(gvk),
		Produced: &v1alpha1.Produced{APIVersion: gvk.GroupVersion().String(), Kind: gvk.Kind, Namespace: namespace, Keys: keys},
	}
	if hasProviderGroup(gvk) && !b.Composites.Has(gvk.GroupKind()) {
		// Deleting it deletes a database or a bucket in some cloud.
		resource.ReadyWhen, resource.HoldsData = []string{readyCondition}, new(true)
	}
	id := b.add(plural(gvk.Kind), resource)
	b.idOfKind[gvk] = id
	if b.spec.DefaultTarget != "" && resource.Target == "" && (namespace != "" || !b.isNamespaced(gvk)) && gvk.Kind != "Namespace" {
		b.notePipeline("all consumers share the names of %q, so these get a hash: refer to such an object by its observed name or by labels", id)
	}
}

// hasProviderGroup tells the managed resources of Crossplane's providers by their names.
func hasProviderGroup(gvk schema.GroupVersionKind) bool {
	ofProvider := strings.HasSuffix(gvk.Group, ".upbound.io") || strings.HasSuffix(gvk.Group, ".crossplane.io")
	return ofProvider && !strings.HasSuffix(gvk.Kind, "ProviderConfig") &&
		!slices.Contains([]string{definitionKind.Group, packageKind.Group, "protection.crossplane.io", "ops.crossplane.io"}, gvk.Group)
}

func (b legacyBuilder) isNamespaced(gvk schema.GroupVersionKind) bool {
	if known, err := b.Kinds.Resolve(v1alpha1.TargetHost, gvk); err == nil {
		return known.Namespaced
	}
	return b.api.guessNamespaced(gvk)
}

// guessNamespaced goes by Crossplane's conventions: the groups of namespaced managed resources have an m.
func (a *LegacyAPI) guessNamespaced(gvk schema.GroupVersionKind) bool {
	if i := slices.IndexFunc(a.produced, func(kind *producedKind) bool { return kind.gvk == gvk }); i >= 0 {
		if a.definition.namespaced() || len(a.produced[i].keys) > 0 {
			return true
		}
	}
	return strings.Contains(gvk.Group, ".m.")
}

// StandIns is that of API, for the kinds that this conversion finds.
func (a *LegacyAPI) StandIns(options Options) []*apiextensionsv1.CustomResourceDefinition {
	return standInsFor(a.kinds(), a.guessNamespaced, options)
}
