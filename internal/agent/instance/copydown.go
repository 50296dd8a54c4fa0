package instance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// parallelCopies bounds the requests of one instance at a time.
const parallelCopies = 8

// place is where a copy is in the cluster.
type place struct {
	resource schema.GroupVersionResource
	Key
}

// copyDown gives the cluster the Secrets and ConfigMaps of the remote instance and of the instances that are nested in it, and deletes
// the copies of those that they no longer list.
func (p *pass) copyDown(ctx context.Context) error {
	if !engine.IsInstance(p.remote) {
		return nil
	}
	rows, unread := p.descendants(ctx, p.remote, 0)
	var stale []place
	if unread == nil {
		stale, unread = p.earlierCopies(ctx, rows)
	}
	failures := make([]error, len(rows)+len(stale)) // in a fixed order, so that the status doesn't change from pass to pass
	var copies errgroup.Group
	copies.SetLimit(parallelCopies)
	for i, row := range rows {
		if to, isCopied := p.placeOf(row); isCopied {
			stale = slices.DeleteFunc(stale, func(earlier place) bool { return earlier == to })
			copies.Go(func() error { failures[i] = describe(row.Kind+" "+row.Name, p.copyChild(ctx, row, to)); return nil })
		}
	}
	for i, at := range stale {
		copies.Go(func() error {
			failures[len(rows)+i] = describe(at.resource.Resource+"/"+at.Name, p.copiesAt(at).drop(ctx, at.Name))
			return nil
		})
	}
	_ = copies.Wait() // the errors are in failures
	if unread != nil || cmp.Or(failures[len(rows):]...) != nil {
		p.remote = nil // the local status keeps the rows whose copies are yet to be deleted
	}
	return cmp.Or(unread, cmp.Or(failures...))
}

// rowsInWorkspace returns the rows of an inventory whose children have a name, and are in the consumer's workspace.
func rowsInWorkspace(instance *unstructured.Unstructured) ([]krop.ComposedResource, error) {
	composition, err := engine.CompositionOf(instance)
	return slices.DeleteFunc(composition.Resources, func(row krop.ComposedResource) bool { return row.Target != krop.TargetConsumer || row.Name == "" }), err
}

// descendants returns rowsInWorkspace of an instance and of those that are nested in it. With an error, some are missing.
func (p *pass) descendants(ctx context.Context, instance *unstructured.Unstructured, depth int) ([]krop.ComposedResource, error) {
	rows, unread := rowsInWorkspace(instance)
	for _, row := range rows { // not those that are appended
		if !row.Nested || row.UID == "" || depth >= budget.Nesting.Default {
			continue
		}
		nested, err := p.readNested(ctx, row)
		if nested != nil {
			var below []krop.ComposedResource
			below, err = p.descendants(ctx, nested, depth+1)
			rows = append(rows, below...)
		}
		unread = cmp.Or(unread, err)
	}
	return rows, unread
}

func (p *pass) readNested(ctx context.Context, row krop.ComposedResource) (nested *unstructured.Unstructured, err error) {
	if err = p.Follow(Key{Namespace: p.local.GetNamespace(), Name: p.local.GetName()}, row); err == nil {
		nested, err = p.readChild(ctx, row)
	}
	switch {
	case apierrors.IsForbidden(err):
		return nil, api.Problemf(api.ReasonForbidden, "the agent may not read the nested %s %s: run krop connect again", row.Kind, row.Name)
	case err != nil:
		return nil, fmt.Errorf("reading the nested %s %s: %w", row.Kind, row.Name, err)
	default:
		return nested, nil
	}
}

// readChild returns nil if krop is yet to create the child, or has deleted it. The instance isn't ready then.
func (p *pass) readChild(ctx context.Context, row krop.ComposedResource) (*unstructured.Unstructured, error) {
	if row.UID == "" {
		return nil, nil
	}
	child, err := p.Workspace.Resource(row.GVR()).Namespace(row.Namespace).Get(ctx, row.Name, metav1.GetOptions{})
	switch {
	case plane.IsGone(err) || err == nil && child.GetUID() != row.UID:
		if row.State == krop.StateReady {
			return nil, errors.New("the workspace doesn't have the object that the instance lists")
		}
		return nil, nil
	case err != nil:
		return nil, err
	}
	p.observe(InWorkspace, child)
	return child, nil
}

// placeOf returns false if a child gets no copy. A namespaced instance has them only in its own namespace.
func (p *pass) placeOf(row krop.ComposedResource) (_ place, isCopied bool) {
	switch {
	case !slices.Contains(Copied, row.GVR()):
		return place{}, false
	case p.local.GetNamespace() != "":
		return place{row.GVR(), Key{Namespace: p.local.GetNamespace(), Name: row.Name}}, row.Namespace == p.remoteKey.Namespace
	default:
		key, isMapped := p.Mapper.ToCluster(row.GVR().GroupResource(), Key{Namespace: row.Namespace, Name: row.Name})
		return place{row.GVR(), key}, isMapped
	}
}

// earlierCopies are where earlier passes may have written. The local status tells, but it has no rows of nested instances.
func (p *pass) earlierCopies(ctx context.Context, now []krop.ComposedResource) (places []place, _ error) {
	before, err := rowsInWorkspace(p.local)
	if slices.ContainsFunc(slices.Concat(before, now), func(row krop.ComposedResource) bool { return row.Nested }) {
		return p.listCopies(ctx)
	}
	for _, row := range before {
		if at, isCopied := p.placeOf(row); isCopied {
			places = append(places, at)
		}
	}
	return places, err
}

func (p *pass) listCopies(ctx context.Context) (places []place, _ error) {
	own := metav1.ListOptions{LabelSelector: api.LabelCopyOf + "=" + string(p.local.GetUID())}
	for _, resource := range Copied {
		found, err := p.Objects.Resource(resource).Namespace(p.local.GetNamespace()).List(ctx, own)
		if err != nil {
			return nil, err
		}
		for _, object := range found.Items {
			places = append(places, place{resource, Key{Namespace: object.GetNamespace(), Name: object.GetName()}})
		}
	}
	return places, nil
}

func describe(what string, err error) error {
	switch {
	case err == nil, isOutdated(err):
		return err
	case api.IsProblem(err), isRejection(err), apierrors.IsForbidden(err):
		return api.Problemf(api.ReasonCopyFailed, "%s can't be copied to this cluster: %v", what, err)
	default:
		return fmt.Errorf("copying %s: %w", what, err)
	}
}

func (p *pass) copyChild(ctx context.Context, row krop.ComposedResource, to place) error {
	source, err := p.readChild(ctx, row)
	if source == nil || isCredentialOfCluster(source) {
		return err
	}
	if takes, err := p.takesCopies(ctx, to.Namespace); err != nil {
		return err
	} else if !takes {
		return p.copiesAt(to).drop(ctx, to.Name)
	}
	wanted := counterpart(source, to.Key, payload...)
	wanted.SetLabels(merged(wanted.GetLabels(), map[string]string{api.LabelCopyOf: string(p.local.GetUID())}))
	krop.Annotate(wanted, api.AnnotationCopyOf, p.copyMark())
	wanted.SetOwnerReferences([]metav1.OwnerReference{{
		APIVersion: p.local.GetAPIVersion(), Kind: p.local.GetKind(), Name: p.local.GetName(), UID: p.local.GetUID(), Controller: new(true),
	}})
	if p.cascade() == metav1.DeletePropagationOrphan {
		return p.writeOrphaned(ctx, to, wanted)
	}
	return p.copiesAt(to).write(ctx, wanted)
}

// takesCopies keeps the provider of a cluster-scoped instance out of namespaces such as kube-system, where a new object configures the cluster.
func (p *pass) takesCopies(ctx context.Context, namespace string) (bool, error) {
	if namespace == p.local.GetNamespace() {
		return true, nil
	}
	var label string
	if live, err := p.Objects.Resource(api.Namespaces).Get(ctx, namespace, metav1.GetOptions{}); err == nil {
		label = live.GetLabels()[api.LabelCopies]
	} else if !apierrors.IsNotFound(err) {
		return false, err
	}
	switch {
	case label == "true", label == "" && namespace == metav1.NamespaceDefault:
		return true, nil
	case label == "false":
		return false, nil
	default:
		return false, api.Problemf(api.ReasonCopyFailed, "that needs a namespace %s with the label %s=true, or =false to do without the copy", namespace, api.LabelCopies)
	}
}

func (p *pass) copiesAt(at place) copies {
	return copies{
		in: p.Objects.Resource(at.resource).Namespace(at.Namespace), side: InCluster, observe: p.observe,
		isOwn: func(object metav1.Object) bool { return metav1.IsControlledBy(object, p.local) }, takesBack: p.takesCopyBack,
	}
}

// copyMark has no namespace, so that it also holds after a restore into another one.
func (p *pass) copyMark() string {
	return p.Resource.GroupResource().String() + "/" + p.local.GetName()
}

// takesCopyBack accepts a copy that has lost its owner, by a restore or by --cascade=orphan. That of an older agent has only the label.
func (p *pass) takesCopyBack(ctx context.Context, object metav1.Object) (bool, error) {
	mark := object.GetAnnotations()[api.AnnotationCopyOf]
	if object.GetLabels()[api.LabelCopyOf] == "" || metav1.GetControllerOfNoCopy(object) != nil || mark != "" && mark != p.copyMark() {
		return false, nil
	}
	// A deletion with --cascade=orphan may have begun during this pass.
	now, err := p.locals().Get(ctx, p.local.GetName(), metav1.GetOptions{})
	return err == nil && now.GetUID() == p.local.GetUID() && now.GetDeletionTimestamp() == nil, err
}
