package instance

import (
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Copied are the resources whose objects the agent copies.
var Copied = []schema.GroupVersionResource{api.Secrets, api.ConfigMaps}

// payload are the fields of Secrets and ConfigMaps.
var payload = []string{"data", "binaryData", "type", "immutable"}

// isCredentialOfCluster says whether a Secret would make an API server issue or accept a token.
func isCredentialOfCluster(object *unstructured.Unstructured) bool {
	kind := object.Object["type"]
	return kind == string(corev1.SecretTypeServiceAccountToken) || kind == string(corev1.SecretTypeBootstrapToken)
}

// copyUp gives the workspace those objects of the instance's namespace that the binding lists. They are shared by its instances.
func (p *pass) copyUp(ctx context.Context, related []api.RelatedResource) error {
	if p.local.GetNamespace() == "" {
		return nil
	}
	for _, one := range related {
		err := p.copyRelated(ctx, corev1.SchemeGroupVersion.WithResource(one.Resource), one.Name)
		if api.IsProblem(err) || apierrors.IsForbidden(err) {
			return api.Problemf(api.ReasonCopyFailed, "%s/%s can't be copied to the workspace: %v", one.Resource, one.Name, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) copyRelated(ctx context.Context, resource schema.GroupVersionResource, name string) error {
	remote := copies{
		in: p.Workspace.Resource(resource).Namespace(p.remoteKey.Namespace), side: InWorkspace, observe: p.observe,
		isOwn: func(object metav1.Object) bool {
			return object.GetAnnotations()[api.AnnotationClusterUID] == string(p.UID)
		},
	}
	source, err := p.Objects.Resource(resource).Namespace(p.local.GetNamespace()).Get(ctx, name, metav1.GetOptions{})
	switch {
	case plane.IsGone(err):
		return remote.drop(ctx, name)
	case err != nil, isCredentialOfCluster(source):
		return err
	}
	p.observe(InCluster, source)
	wanted := counterpart(source, Key{Namespace: p.remoteKey.Namespace, Name: name}, payload...)
	krop.Annotate(wanted, api.AnnotationClusterUID, string(p.UID))
	return p.inNamespace(ctx, func() error { return remote.write(ctx, wanted) })
}

// copies is a place for copies. Objects there that are not the agent's are never changed.
type copies struct {
	in      dynamic.ResourceInterface
	side    Side
	observe Observer
	isOwn   func(metav1.Object) bool
}

// write keeps labels and annotations that others have added.
func (c copies) write(ctx context.Context, wanted *unstructured.Unstructured) error {
	noteKeys(wanted)
	live, err := c.in.Get(ctx, wanted.GetName(), metav1.GetOptions{})
	switch {
	case plane.IsGone(err):
		return c.create(ctx, wanted)
	case err != nil:
		return err
	case !c.isOwn(live):
		return api.Problemf(api.ReasonCopyFailed, "another object of this name exists")
	}
	updated := live.DeepCopy()
	noted := live.GetAnnotations()[api.AnnotationCopiedKeys]
	updated.SetLabels(merged(without(live.GetLabels(), noted), wanted.GetLabels()))
	updated.SetAnnotations(merged(without(live.GetAnnotations(), noted), wanted.GetAnnotations()))
	for _, field := range payload {
		if updated.Object[field] = wanted.Object[field]; updated.Object[field] == nil {
			delete(updated.Object, field)
		}
	}
	switch {
	case equality.Semantic.DeepEqual(updated, live):
		return c.got(live, nil)
	case live.Object["immutable"] == true || live.Object["type"] != updated.Object["type"]:
		if err := c.delete(ctx, live); err != nil {
			return err
		}
		return c.create(ctx, wanted)
	default:
		return c.got(c.in.Update(ctx, updated, metav1.UpdateOptions{FieldManager: api.Name}))
	}
}

// create accepts that another instance of the namespace was faster with the same copy.
func (c copies) create(ctx context.Context, wanted *unstructured.Unstructured) error {
	err := c.got(c.in.Create(ctx, wanted, metav1.CreateOptions{FieldManager: api.Name}))
	if apierrors.IsAlreadyExists(err) {
		return c.write(ctx, wanted)
	}
	return err
}

func (c copies) got(object *unstructured.Unstructured, err error) error {
	if err == nil {
		c.observe(c.side, object)
	}
	return err
}

func (c copies) drop(ctx context.Context, name string) error {
	live, err := c.in.Get(ctx, name, metav1.GetOptions{})
	if err == nil && c.isOwn(live) {
		err = c.delete(ctx, live)
	}
	if plane.IsGone(err) {
		return nil
	}
	return err
}

func (c copies) delete(ctx context.Context, live metav1.Object) error {
	return c.in.Delete(ctx, live.GetName(), metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(live.GetUID()))})
}

// noteKeys records which labels and annotations come from the source, so that they can go when the source loses them.
func noteKeys(wanted *unstructured.Unstructured) {
	if keys := slices.Sorted(maps.Keys(travelling(merged(wanted.GetLabels(), wanted.GetAnnotations())))); len(keys) > 0 {
		krop.Annotate(wanted, api.AnnotationCopiedKeys, strings.Join(keys, ","))
	}
}

func without(values map[string]string, noted string) map[string]string {
	for key := range strings.SplitSeq(noted, ",") {
		delete(values, key)
	}
	delete(values, api.AnnotationCopiedKeys)
	return values
}

func merged(base, more map[string]string) map[string]string {
	if len(base) == 0 {
		return more
	}
	maps.Copy(base, more)
	return base
}
