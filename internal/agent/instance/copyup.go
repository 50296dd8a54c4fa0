package instance

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// sourceLost is the api.AnnotationSourceVersion of a copy whose source has gone with a restore.
const sourceLost = "lost"

func sourceVersionOf(copied metav1.Object) string {
	return copied.GetAnnotations()[api.AnnotationSourceVersion]
}

// related is an object of the instance's namespace that the binding sends. All instances there share it, so no pass deletes its copy:
// see Sent.
type related struct {
	resource schema.GroupVersionResource
	remote   copies
	// source and copied are nil if they are absent.
	source, copied *unstructured.Unstructured
}

func (p *pass) eachRelated(ctx context.Context, binding *api.BindingSpec, do func(context.Context, related) error) error {
	if p.local.GetNamespace() == "" {
		return nil
	}
	for _, listed := range binding.RelatedResources {
		one, err := p.readRelated(ctx, listed)
		if err == nil {
			err = do(ctx, one)
		}
		if api.IsProblem(err) || apierrors.IsForbidden(err) {
			return api.Problemf(api.ReasonCopyFailed, "%s/%s can't be copied to the workspace: %v", listed.Resource, listed.Name, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readRelated reads the source last, so that the pass of a neighbour can't make the copy the newer one.
func (p *pass) readRelated(ctx context.Context, listed api.RelatedResource) (one related, err error) {
	one.resource = corev1.SchemeGroupVersion.WithResource(listed.Resource)
	one.remote = copies{
		in: p.Workspace.Resource(one.resource).Namespace(p.remoteKey.Namespace), side: InWorkspace, observe: p.observe,
		isOwn: p.Owns, takesBack: takesNothing,
	}
	if one.copied, err = readIfPresent(ctx, one.remote.in, listed.Name); err == nil {
		one.source, err = readIfPresent(ctx, p.Objects.Resource(one.resource).Namespace(p.local.GetNamespace()), listed.Name)
	}
	return one, err
}

func readIfPresent(ctx context.Context, in dynamic.ResourceInterface, name string) (*unstructured.Unstructured, error) {
	object, err := in.Get(ctx, name, metav1.GetOptions{})
	if plane.IsGone(err) {
		return nil, nil
	}
	return object, err
}

func (p *pass) copyUp(ctx context.Context, one related) error {
	switch {
	case one.source == nil:
		return p.checkLeftover(ctx, one.copied)
	case isCredentialOfCluster(one.source):
		return nil
	}
	p.observe(InCluster, one.source)
	wanted := counterpart(one.source, Key{Namespace: p.remoteKey.Namespace, Name: one.source.GetName()}, payload...)
	krop.Annotate(wanted, api.AnnotationClusterUID, string(p.UID))
	krop.Annotate(wanted, api.AnnotationSourceVersion, one.source.GetResourceVersion())
	sentFor := p.RemoteResource()
	krop.Annotate(wanted, api.AnnotationSentFor+Hash(sentFor.GroupResource().String()), sentFor.Resource+"."+sentFor.Version+"."+sentFor.Group)
	wanted.SetLabels(merged(wanted.GetLabels(), map[string]string{api.LabelSent: "true"}))
	if err := p.markOrigin(ctx, wanted); err != nil {
		return err
	}
	if err := p.checkOverwrite(ctx, one, wanted); err != nil {
		return err
	}
	return p.inNamespace(ctx, func() error { return one.remote.writeOver(ctx, one.copied, wanted) })
}

// checkLeftover keeps a new instance from reading what an earlier namespace of the same name has sent.
func (p *pass) checkLeftover(ctx context.Context, left *unstructured.Unstructured) error {
	if p.remote != nil || left == nil || !p.Owns(left) || originOf(left) == "" {
		return nil
	}
	if here, err := p.ownOrigin(ctx); err != nil || here == originOf(left) {
		return err
	}
	return api.Problemf(api.ReasonCopyFailed, "it doesn't exist here, and the workspace still has that of an earlier namespace of this name: create it here")
}

// checkOverwrite keeps a restored source from replacing content that an instance reads, and that only the workspace may still have.
func (p *pass) checkOverwrite(ctx context.Context, one related, wanted *unstructured.Unstructured) error {
	if one.copied == nil || !p.Owns(one.copied) || hasSamePayload(one.copied, wanted) || !mayBeNewer(one.copied, wanted) {
		return nil
	}
	token := tokenOf(string(one.source.GetUID()), string(one.copied.GetUID()), sourceVersionOf(one.copied))
	if one.source.GetAnnotations()[api.AnnotationConfirm] == token {
		return nil
	}
	sent := Sent{Workspace: p.Workspace, Kinds: []*Kind{p.Kind}, Resource: one.resource, Copy: one.copied}
	// An API that can't be listed may have a reader.
	if reader, err := sent.findReader(ctx, "", everyReader); reader == "" && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
		return err
	}
	return api.Problemf(api.ReasonCopyFailed, "the copy there is in use, and may be newer. Apply its latest content here. "+
		"Or, to overwrite the copy, give the %s the annotation %s=%s", one.source.GetKind(), api.AnnotationConfirm, token)
}

// mayBeNewer needs no counter on the source, which is not the agent's to write. A restore of etcd brings an object's resourceVersion
// back, and other restores make a new namespace. The copies of an older agent have neither mark.
func mayBeNewer(copied, wanted metav1.Object) bool {
	order, err := resourceversion.CompareResourceVersion(sourceVersionOf(copied), sourceVersionOf(wanted))
	return err == nil && order > 0 || sourceVersionOf(copied) == sourceLost || originOf(copied) != "" && originOf(copied) != originOf(wanted)
}

// markLost is called before an instance recovers from a restore. Afterwards, a missing source would look like one that was deleted.
func (p *pass) markLost(ctx context.Context, one related) error {
	if one.source != nil || one.copied == nil || !p.Owns(one.copied) || sourceVersionOf(one.copied) == sourceLost {
		return nil
	}
	krop.Annotate(one.copied, api.AnnotationSourceVersion, sourceLost)
	return one.remote.got(one.remote.in.Update(ctx, one.copied, metav1.UpdateOptions{FieldManager: api.Name}))
}
