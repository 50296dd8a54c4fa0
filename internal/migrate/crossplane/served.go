package crossplane

import (
	"cmp"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// names are those of the kind that the blueprint serves.
func (a *API) names() apiextensionsv1.CustomResourceDefinitionNames {
	if a.claim {
		return *a.definition.Spec.ClaimNames
	}
	return a.definition.Spec.Names
}

// namespaced is about the instances. A claim is namespaced, although its composite is not.
func (a *API) namespaced() bool { return a.claim || a.definition.namespaced() }

// scope is that of the composite.
func (a *API) scope() v1alpha1.CompositeScope {
	return cmp.Or(v1alpha1.CompositeScope(a.definition.Spec.Scope), v1alpha1.CompositeLegacyCluster)
}

// Owns says whether the kind is that of the composites or of their claims.
func (a *API) Owns(kind schema.GroupKind) bool {
	return kind == a.definition.kind() || kind == a.GVK().GroupKind()
}

// WithComposites adds an API for the composite kind of each claim, if that kind is wanted or a Composition uses it.
func WithComposites(apis []*API, wanted func(schema.GroupKind) bool) (all []*API) {
	used, served := sets.New[schema.GroupKind](), sets.New[schema.GroupKind]()
	for _, a := range apis {
		served.Insert(a.GVK().GroupKind())
		for _, gvk := range a.kinds() {
			used.Insert(gvk.GroupKind())
		}
	}
	for _, a := range apis {
		all = append(all, a)
		if kind := a.definition.kind(); !served.Has(kind) && (used.Has(kind) || wanted(kind)) {
			composite := *a
			composite.claim = false
			all = append(all, &composite)
		}
	}
	return all
}

// composite describes what the functions get in place of an instance.
func (b *builder) composite() *v1alpha1.Composite {
	out := &v1alpha1.Composite{Scope: b.scope(), ConnectionSecretKeys: b.definition.Spec.ConnectionSecretKeys, Isolate: b.Isolate}
	if b.claim {
		out.Kind = b.definition.Spec.Names.Kind
	}
	for _, c := range b.compositions {
		own := c.Spec.SecretsNamespace
		if own == "" || out.Scope != v1alpha1.CompositeLegacyCluster {
			continue
		}
		if out.ConnectionSecretsNamespace = cmp.Or(out.ConnectionSecretsNamespace, own); own != out.ConnectionSecretsNamespace {
			b.note(c.object, "spec.writeConnectionSecretsToNamespace", fmt.Sprintf(
				"a blueprint has one such namespace, here %q: if this Composition needs its own, write that into its resources", out.ConnectionSecretsNamespace))
		}
	}
	return out
}
