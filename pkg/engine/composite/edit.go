package composite

import (
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Naming is what a blueprint contributes to the names that functions see. It is zero without a composite.
type Naming struct {
	scope            v1alpha1.CompositeScope
	view             View
	secretsNamespace string
}

// NamingOf takes a composite with its defaults, or nil.
func NamingOf(composite *v1alpha1.Composite, view View) Naming {
	if composite == nil {
		return Naming{}
	}
	return Naming{scope: composite.Scope, view: view, secretsNamespace: composite.ConnectionSecretsNamespace}
}

// Renaming returns the part of a blueprint's edit after which functions see other names for the same instance; nil if there is none.
func Renaming(before, after *v1alpha1.ResourceGraphDefinitionSpec) *field.Error {
	const effect = ", so managed resources could be pointed to other external objects"
	was, is, path := NamingOf(Of(before), ViewOf(before)), NamingOf(Of(after), ViewOf(after)), field.NewPath("spec", "pipeline", "composite")
	switch {
	case was == is:
		return nil
	case was == Naming{}:
		return field.Forbidden(path, "adding it changes the names that functions see"+effect)
	case is == Naming{}:
		return field.Forbidden(path, "removing it changes the names that functions see"+effect)
	case was.scope != is.scope:
		return field.Forbidden(path.Child("scope"), "changing it changes the names that functions see"+effect)
	case was.view != is.view:
		return field.Forbidden(path, "this change of hosts.namespaces, target or produced.namespace changes the namespace that functions see"+effect)
	default:
		return field.Forbidden(path.Child("connectionSecretsNamespace"), "changing it leaves the Secrets with the present passwords behind")
	}
}
