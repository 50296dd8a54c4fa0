package blueprint

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
)

// checkIsolation compares an edit with the served revision. A rollback passes, since it asks for an earlier revision.
func (h history) checkIsolation(served, edited *engine.Program, spec v1alpha1.ResourceGraphDefinitionSpec) *field.Error {
	i := slices.IndexFunc(h, func(revision *v1alpha1.GraphRevision) bool { return revision.Spec.Revision == served.Revision })
	if h.isRollback(spec, edited) || i < 0 {
		return nil
	}
	return deletion.CheckIsolation(deletion.IsolatedBlueprint{Program: served, Hosts: h[i].Spec.Graph.Hosts}, deletion.IsolatedBlueprint{Program: edited, Hosts: spec.Hosts})
}

// forbidsIsolation says whether the author wrote AsWritten. That rules out the default isolation, but is no part of the spec's hash.
func forbidsIsolation(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Spec.Hosts != nil && blueprint.Spec.Hosts.Namespaces == v1alpha1.NamespacesAsWritten
}
