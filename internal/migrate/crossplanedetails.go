package migrate

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// handDetails hands over the connection Secrets that the blueprints write on the host. That of a nested composite goes to its parent if
// that takes it, since the parent has named it.
func (m *crossplaneRun) handDetails(c *oldComposite) {
	m.handSecret(c, c, composite.KeyDetails)
	for _, nested := range c.Nested {
		for key, entry := range c.Handover.Objects {
			if entry.UID == nested.Composite.Metadata.UID {
				m.handSecret(nested, c, composite.NestedDetailsKey(key))
			}
		}
		m.handDetails(nested)
	}
}

func (m *crossplaneRun) handSecret(of, to *oldComposite, key string) {
	at := slices.Index(of.Kept, of.Secret)
	if at < 0 {
		return
	}
	if node := m.offers[to.Key.Export.Name].nodeFor(of.Secret.gvk().GroupKind(), key); node != nil && node.Target == v1alpha1.TargetHost {
		of.Kept = slices.Delete(of.Kept, at, at+1)
		to.Handed[key], to.Handover.Objects[key] = of.Secret, of.Secret.handed()
	}
}

// ownsDependents also counts nested composites, for their connection Secrets.
func (c *oldComposite) ownsDependents(owner metav1.OwnerReference) bool {
	return c.isOwner(owner) || slices.ContainsFunc(c.Nested, func(nested *oldComposite) bool { return nested.isOwner(owner) })
}

// hasReleased says whether an earlier run has handed an object to one of the instances that were read so far.
func (r *treeReader) hasReleased(object *hostObject) bool {
	marks := object.Metadata.Annotations
	return r.instances.HasAny(marks[v1alpha1.AnnotationInstance], marks[v1alpha1.AnnotationReleasedBy])
}
