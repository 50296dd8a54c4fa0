package sharedhost

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Fixed are exemptions that do not grow.
type Fixed v1alpha1.HostExemptions

// HasNamespace implements Exemptions.
func (f Fixed) HasNamespace(namespace string) bool { return slices.Contains(f.Namespaces, namespace) }

// HasList implements Exemptions.
func (f Fixed) HasList(resource schema.GroupResource) bool {
	return slices.Contains(f.Lists, resource.String())
}

// Claim implements Exemptions.
func (Fixed) Claim(context.Context, string) (bool, error) { return false, nil }

// With also has those of the namespaces that are shared.
func (f Fixed) With(namespaces ...string) Fixed {
	shared := slices.DeleteFunc(slices.Concat(f.Namespaces, namespaces), func(namespace string) bool { return !IsShared(namespace) })
	f.Namespaces = sets.List(sets.New(shared...))
	return f
}

// OfInstance are the exemptions of a stored instance. Until they are stored, it has the namespaces of its children.
func OfInstance(composition v1alpha1.Composition) Fixed {
	if composition.HostExemptions != nil {
		return Fixed(*composition.HostExemptions)
	}
	return Fixed{}.With(NamespacesOfChildren(composition)...)
}

// NamespacesOfChildren has the namespace of each child that an instance has on the shared host.
func NamespacesOfChildren(composition v1alpha1.Composition) (namespaces []string) {
	for _, row := range composition.Resources {
		if row.Target == v1alpha1.TargetHost && composition.Host == "" {
			namespaces = append(namespaces, row.Namespace)
		}
	}
	return namespaces
}
