package instance

import (
	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ownsRemote says whether the remote instance exists, and has both UIDs of the local one.
func (p *pass) ownsRemote() bool {
	if p.remote == nil {
		return false
	}
	marks := p.remote.GetAnnotations()
	return marks[api.AnnotationClusterUID] == string(p.UID) && marks[api.AnnotationObjectUID] == string(p.local.GetUID())
}

// checkOwner fails unless the remote instance is absent, is the local one's, or may be adopted. One mark alone is somebody else's.
func (p *pass) checkOwner(policy api.ConflictPolicy) error {
	if p.remote == nil || p.ownsRemote() {
		return nil
	}
	cluster, hasCluster := p.remote.GetAnnotations()[api.AnnotationClusterUID]
	_, hasObject := p.remote.GetAnnotations()[api.AnnotationObjectUID]
	const handOver = "use another name. Or, to take it over, remove its annotations " + api.AnnotationClusterUID + " and " + api.AnnotationObjectUID +
		" in the workspace, and set the binding's conflictPolicy to Adopt"
	switch {
	case cluster == string(p.UID):
		return api.Problemf(api.ReasonOwnedByAnother, "%s in the workspace belongs to an earlier object of this cluster: %s", p.remoteKey, handOver)
	case hasCluster || hasObject:
		return api.Problemf(api.ReasonOwnedByAnother, "%s in the workspace belongs to another cluster: %s", p.remoteKey, handOver)
	case policy != api.ConflictAdopt:
		return api.Problemf(api.ReasonForeignObjectExists, "the workspace already has %s: use another name. Or, to take it over, set the binding's conflictPolicy to Adopt (krop connect --adopt)", p.remoteKey)
	default:
		return p.checkSafeguards()
	}
}

// checkSafeguards keeps an adoption from ending a protection or a data policy, which a manifest often lacks.
func (p *pass) checkSafeguards() error {
	for _, key := range []string{krop.AnnotationProtected, krop.AnnotationDataPolicy} {
		if value := p.remote.GetAnnotations()[key]; value != "" && p.local.GetAnnotations()[key] == "" {
			return api.Problemf(api.ReasonForeignObjectExists, "%s in the workspace has the annotation %s=%s: to take it over, set that here too", p.remoteKey, key, value)
		}
	}
	return nil
}

func isConflict(reason api.Reason) bool {
	return reason == api.ReasonOwnedByAnother || reason == api.ReasonForeignObjectExists
}
