package composite

import (
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Renaming returns the part of a blueprint's edit after which functions see other names for the same instance; nil if there is none.
func Renaming(before, after *v1alpha1.ResourceGraphDefinitionSpec) *field.Error {
	const effect = ", so managed resources could be pointed to other external objects"
	was, is, path := Of(before), Of(after), field.NewPath("spec", "pipeline", "composite")
	switch {
	case was == nil && is == nil:
		return nil
	case was == nil:
		return field.Forbidden(path, "adding it changes the names that functions see"+effect)
	case is == nil:
		return field.Forbidden(path, "removing it changes the names that functions see"+effect)
	case was.Scope != is.Scope:
		return field.Forbidden(path.Child("scope"), "changing it changes the names that functions see"+effect)
	case ViewOf(before) != ViewOf(after):
		return field.Forbidden(path, "this change of hosts.namespaces, target or produced.namespace changes the namespace that functions see"+effect)
	case was.ConnectionSecretsNamespace != is.ConnectionSecretsNamespace:
		return field.Forbidden(path.Child("connectionSecretsNamespace"), "changing it leaves the Secrets with the present passwords behind")
	default:
		return nil
	}
}
