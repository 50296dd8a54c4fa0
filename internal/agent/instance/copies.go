package instance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Copied are the resources whose objects the agent copies.
var Copied = []schema.GroupVersionResource{api.Secrets, api.ConfigMaps}

// payload are the fields of Secrets and ConfigMaps.
var payload = []string{"data", "binaryData", "type", "immutable"}

// parallelCopies bounds the requests of one instance at a time.
const parallelCopies = 8

// copyDown gives the cluster the Secrets and ConfigMaps that the remote instance has in its own namespace, and deletes the copies of
// those that it no longer lists.
func (p *pass) copyDown(ctx context.Context) error {
	if p.local.GetNamespace() == "" || !engine.IsInstance(p.remote) {
		return nil
	}
	rows, err := copiedRows(p.remote, p.remoteKey.Namespace)
	if err != nil {
		return err
	}
	before, err := copiedRows(p.local, p.remoteKey.Namespace)
	if err != nil {
		return err
	}
	failures := make([]error, len(rows)+len(before)) // in a fixed order, so that the status doesn't change from pass to pass
	var copies errgroup.Group
	copies.SetLimit(parallelCopies)
	for i, row := range rows {
		copies.Go(func() error { failures[i] = describe(row, p.copyChild(ctx, row)); return nil })
	}
	for i, row := range before {
		if !slices.ContainsFunc(rows, func(now krop.ComposedResource) bool { return now.Key() == row.Key() }) {
			copies.Go(func() error { failures[len(rows)+i] = describe(row, p.dropCopy(ctx, row)); return nil })
		}
	}
	_ = copies.Wait() // the errors are in failures
	if cmp.Or(failures[len(rows):]...) != nil {
		p.remote = nil // the local status keeps the rows whose copies are yet to be deleted
	}
	return cmp.Or(failures...)
}

func copiedRows(instance *unstructured.Unstructured, namespace string) ([]krop.ComposedResource, error) {
	composition, err := engine.CompositionOf(instance)
	return slices.DeleteFunc(composition.Resources, func(row krop.ComposedResource) bool {
		return row.Target != krop.TargetConsumer || !slices.Contains(Copied, row.GVR()) || row.Namespace != namespace || row.Name == ""
	}), err
}

func describe(row krop.ComposedResource, err error) error {
	switch {
	case err == nil, isOutdated(err):
		return err
	case api.IsProblem(err), isRejection(err), apierrors.IsForbidden(err):
		return api.Problemf(api.ReasonCopyFailed, "%s %s can't be copied to this cluster: %v", row.Kind, row.Name, err)
	default:
		return fmt.Errorf("copying %s %s: %w", row.Kind, row.Name, err)
	}
}

func (p *pass) copyChild(ctx context.Context, row krop.ComposedResource) error {
	if row.UID == "" {
		return nil // krop is yet to create it, and the instance isn't ready
	}
	source, err := p.Workspace.Resource(row.GVR()).Namespace(row.Namespace).Get(ctx, row.Name, metav1.GetOptions{})
	switch {
	case plane.IsGone(err) || err == nil && source.GetUID() != row.UID:
		if row.State == krop.StateReady {
			return errors.New("the workspace doesn't have the object that the instance lists")
		}
		return nil
	case err != nil:
		return err
	}
	p.observe(InWorkspace, source)
	if isCredentialOfCluster(source) {
		return nil
	}
	wanted := counterpart(source, Key{Namespace: p.local.GetNamespace(), Name: row.Name}, payload...)
	wanted.SetLabels(merged(wanted.GetLabels(), map[string]string{api.LabelCopyOf: string(p.local.GetUID())}))
	wanted.SetOwnerReferences([]metav1.OwnerReference{{
		APIVersion: p.local.GetAPIVersion(), Kind: p.local.GetKind(), Name: p.local.GetName(), UID: p.local.GetUID(), Controller: new(true),
	}})
	return p.copiesInCluster(row).write(ctx, wanted)
}

func (p *pass) dropCopy(ctx context.Context, row krop.ComposedResource) error {
	return p.copiesInCluster(row).drop(ctx, row.Name)
}

func (p *pass) copiesInCluster(row krop.ComposedResource) copies {
	return copies{
		in: p.Objects.Resource(row.GVR()).Namespace(p.local.GetNamespace()), side: InCluster, observe: p.observe,
		isOwn: func(object metav1.Object) bool { return metav1.IsControlledBy(object, p.local) },
	}
}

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
