package instance

import (
	"context"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// origin identifies a namespace of a cluster, since its name may pass to another team. It is empty on the objects of an older agent.
type origin string

func originOf(remote metav1.Object) origin {
	return origin(remote.GetAnnotations()[api.AnnotationOrigin])
}

func (o origin) isIn(cluster Cluster) bool {
	return strings.HasPrefix(string(o), string(cluster.UID)+"/")
}

// readOrigin also returns the namespace. If there is none, that is nil, and the origin has only the cluster's UID.
func (c Cluster) readOrigin(ctx context.Context, namespace string) (origin, *unstructured.Unstructured, error) {
	cluster := origin(c.UID + "/")
	if namespace == "" {
		return cluster, nil, nil
	}
	live, err := c.Objects.Resource(api.Namespaces).Get(ctx, namespace, metav1.GetOptions{})
	switch {
	case plane.IsGone(err):
		return cluster, nil, nil
	case err != nil:
		return "", nil, err
	default:
		return cluster + origin(live.GetUID()), live, nil
	}
}

// ownOrigin is that of the local instance, which never changes.
func (p *pass) ownOrigin(ctx context.Context) (origin, error) {
	if p.ownsRemote() && originOf(p.remote) != "" {
		return originOf(p.remote), nil
	}
	here, _, err := p.readOrigin(ctx, p.local.GetNamespace())
	return here, err
}

// markOrigin adds to a write that is made anyway. The mark is no part of the hash.
func (p *pass) markOrigin(ctx context.Context, wanted *unstructured.Unstructured) error {
	here, err := p.ownOrigin(ctx)
	if err == nil {
		krop.Annotate(wanted, api.AnnotationOrigin, string(here))
	}
	return err
}

// noteRemote lets each later backup of the local instance say which remote one is its own.
// It writes once for each state, so that it doesn't fight a controller that drops the annotation.
func (p *pass) noteRemote(ctx context.Context, memory *Memory) error {
	state := Hash([]string{string(p.remote.GetUID()), hashOf(p.remote)})
	if p.namesRemote() || memory.noted == state {
		return nil
	}
	noted := map[string]*string{api.AnnotationInstance: new(string(p.remote.GetUID()))}
	err := p.gotLocal(patch(ctx, p.locals(), p.local, metadataPatch{Annotations: noted, manager: counterManager}))
	if err == nil {
		memory.noted = state
	}
	return err
}

func (p *pass) namesRemote() bool {
	named := p.local.GetAnnotations()[api.AnnotationInstance]
	return named != "" && named == string(p.remote.GetUID())
}

// wasSynced says whether the local instance has one of the agent's marks. A new object that has one comes from a backup.
func (p *pass) wasSynced() bool {
	return p.hasFinalizer() || p.local.GetAnnotations()[api.AnnotationInstance] != ""
}
