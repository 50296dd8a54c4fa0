package instance

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Owns says whether an object in the workspace has the cluster's mark.
func (c Cluster) Owns(remote metav1.Object) bool {
	return remote.GetAnnotations()[api.AnnotationClusterUID] == string(c.UID)
}

// ownsRemote says whether the remote instance exists, and has both UIDs of the local one.
func (p *pass) ownsRemote() bool {
	if p.remote == nil {
		return false
	}
	marks := p.remote.GetAnnotations()
	return marks[api.AnnotationClusterUID] == string(p.UID) && marks[api.AnnotationObjectUID] == string(p.local.GetUID())
}

// checkOwner fails unless the remote instance is absent, is the local one's, or may be adopted. One mark alone is somebody else's.
func (p *pass) checkOwner(ctx context.Context, policy api.ConflictPolicy) error {
	if p.remote == nil || p.ownsRemote() {
		return nil
	}
	_, hasCluster := p.remote.GetAnnotations()[api.AnnotationClusterUID]
	_, hasObject := p.remote.GetAnnotations()[api.AnnotationObjectUID]
	const handOver = "use another name. Or, to take it over, remove its annotations " + api.AnnotationClusterUID + " and " + api.AnnotationObjectUID +
		" in the workspace, and set the binding's conflictPolicy to Adopt"
	// The hash stays if a user removes the marks, to hand the instance to whoever adopts it.
	wasReleasedHere := !hasCluster && !hasObject && hashOf(p.remote) == "" && originOf(p.remote).isIn(p.Cluster)
	switch {
	case p.Owns(p.remote), wasReleasedHere:
		return p.checkSuccessor(ctx, policy)
	case hasCluster || hasObject:
		return api.Problemf(api.ReasonOwnedByAnother, "%s in the workspace belongs to another cluster: %s", p.remoteKey, handOver)
	case policy != api.ConflictAdopt:
		return api.Problemf(api.ReasonForeignObjectExists, "the workspace already has %s: use another name. Or, to take it over, set the binding's conflictPolicy to Adopt (krop connect --adopt)", p.remoteKey)
	default:
		return p.checkSafeguards()
	}
}

// checkSuccessor fails unless the local instance may have what an earlier object of this cluster has left.
func (p *pass) checkSuccessor(ctx context.Context, policy api.ConflictPolicy) error {
	mayTake, earlier := p.namesRemote(), "object of this cluster"
	if !mayTake && policy == api.ConflictAdopt {
		here, err := p.ownOrigin(ctx)
		if err != nil {
			return err
		}
		isOlderBackup := p.hasFinalizer() && p.local.GetAnnotations()[api.AnnotationInstance] == "" // older agents left only the finalizer
		mayTake = isOlderBackup || here == originOf(p.remote)
		if originOf(p.remote) != "" {
			earlier = "namespace of this name"
		}
	}
	if mayTake {
		return p.checkSafeguards()
	}
	reason := api.ReasonForeignObjectExists
	if p.Owns(p.remote) {
		reason = api.ReasonOwnedByAnother
	}
	return api.Problemf(reason, "%s in the workspace belongs to an earlier %s: use another name. Or, to take it over, set the annotation %s=%s here",
		p.remoteKey, earlier, api.AnnotationInstance, p.remote.GetUID())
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
