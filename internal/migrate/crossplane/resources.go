package crossplane

import (
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// isManaged tells the managed resources of Crossplane's providers by their category, and by their names if their definitions are missing.
func (b *builder) isManaged(gvk schema.GroupVersionKind) bool {
	if b.Composites.Has(gvk.GroupKind()) {
		return false
	}
	if known, err := b.Kinds.Resolve(v1alpha1.TargetHost, gvk); err == nil {
		return known.Managed
	}
	return isOfProvider(gvk) && !strings.HasSuffix(gvk.Kind, "ProviderConfig") &&
		!slices.Contains([]string{definitionKind.Group, packageKind.Group, "protection.crossplane.io", "ops.crossplane.io"}, gvk.Group)
}

func (b *builder) isNamespaced(gvk schema.GroupVersionKind) bool {
	if i := slices.IndexFunc(b.APIs, func(other *API) bool { return other.GVK() == gvk }); i >= 0 {
		return b.APIs[i].namespaced()
	}
	if known, err := b.Kinds.Resolve(v1alpha1.TargetHost, gvk); err == nil {
		return known.Namespaced
	}
	return b.guessNamespaced(gvk)
}

// guessNamespaced goes by Crossplane's conventions: the groups of namespaced managed resources have an m.
func (a *API) guessNamespaced(gvk schema.GroupVersionKind) bool {
	if strings.Contains(gvk.Group, ".m.") {
		return true
	}
	if gvk.GroupKind() == environmentConfig.gvk().GroupKind() || !a.definition.namespaced() && isOfProvider(gvk) {
		return false
	}
	return slices.ContainsFunc(a.allReads(), func(r requirement) bool { return r.gvk() == gvk && r.Namespace != "" }) ||
		slices.ContainsFunc(a.producedObjects(), func(o *object) bool {
			return o.gvk == gvk && (a.definition.namespaced() || len(o.get("metadata.namespace")) > 0)
		})
}

func isOfProvider(gvk schema.GroupVersionKind) bool {
	return strings.HasSuffix(gvk.Group, ".upbound.io") || strings.HasSuffix(gvk.Group, ".crossplane.io")
}

// StandIns are definitions that allow any content, for the kinds of the blueprint that the options don't know. With them, the rest of
// the blueprint can be compiled and run.
func (a *API) StandIns(options Options) []*apiextensionsv1.CustomResourceDefinition {
	return standInsFor(a.kinds(), a.guessNamespaced, options)
}

func standInsFor(kinds []schema.GroupVersionKind, isNamespaced func(schema.GroupVersionKind) bool, options Options) (standIns []*apiextensionsv1.CustomResourceDefinition) {
	anything := openAPI{Type: "object", XPreserveUnknownFields: new(true)}
	root := anything
	root.Properties = map[string]openAPI{"spec": anything, "status": anything}
	for _, gvk := range kinds {
		if _, err := options.Kinds.Resolve(v1alpha1.TargetHost, gvk); err == nil || options.Composites.Has(gvk.GroupKind()) {
			continue
		}
		resource, _ := meta.UnsafeGuessKindToResource(gvk)
		spec := apiextensionsv1.CustomResourceDefinitionSpec{
			Group: gvk.Group, Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: gvk.Kind, Plural: resource.Resource}, Scope: apiextensionsv1.ClusterScoped,
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name: gvk.Version, Served: true, Storage: true, Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &root},
			}},
		}
		if isNamespaced(gvk) {
			spec.Scope = apiextensionsv1.NamespaceScoped
		}
		standIns = append(standIns, &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: resource.GroupResource().String()}, Spec: spec})
	}
	return standIns
}
