package crossplane

import (
	"cmp"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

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
