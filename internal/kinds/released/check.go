package released

import (
	"context"
	"errors"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const (
	// A released object has no labels, so no watch sees it go. The pause between two reads is the record's age, within these bounds.
	minPause = 5 * time.Second
	maxPause = 10 * time.Minute
	// releaseTime is how long a release can follow its record: twice the time limit of the pass that makes both.
	releaseTime = 2 * time.Minute
	// maxReads keeps a provider's records from taking the calls of its instances, as after a start.
	maxReads = 4
)

// checker looks after one record.
type checker struct {
	*Controller
	loop *kinds.Loop
}

// Reconcile implements kinds.Reconciler.
func (c *checker) Reconcile(ctx context.Context) (time.Duration, error) {
	record, err := c.records.Get(ctx, c.loop.Key)
	if errors.Is(err, kinds.ErrGone) {
		c.unindex(c.loop.Key.Name)
	}
	if err != nil {
		return 0, err
	}
	c.index(record.Name, ownerOf(record.Spec))
	if !c.Owns(c.loop.Key.Cluster) {
		return 0, nil
	}
	age := time.Since(record.Spec.Since.Time)
	if c.isObsolete(ctx, record.Spec, age) {
		return 0, c.remove(ctx, record)
	}
	return kinds.Jittered(min(max(age, minPause), maxPause)), nil
}

// Close implements kinds.Reconciler.
func (*checker) Close() {}

// isObsolete is false while the object can't be read: its data may still be there. age must be taken before the read.
func (c *checker) isObsolete(ctx context.Context, spec v1alpha1.ReleasedChildSpec, age time.Duration) bool {
	live, err := c.read(ctx, spec)
	switch {
	case err == nil:
		return live.GetUID() != spec.Child.UID || isTakenBack(live, spec, age)
	case plane.IsGone(err):
		return true
	case goesWithProvider(spec.Child, err):
		return c.loop.Provider(ctx, nil).IsGone()
	default:
		klog.FromContext(ctx).V(2).Info("released data can't be read, and keeps its record", "err", err)
		return false
	}
}

// isTakenBack gives the record's own instance the time to release the object, since the record is written first.
func isTakenBack(live *unstructured.Unstructured, spec v1alpha1.ReleasedChildSpec, age time.Duration) bool {
	holder, isNamed := live.GetLabels()[v1alpha1.LabelInstanceUID]
	if isNamed && holder != string(spec.Instance.UID) {
		return true
	}
	// A child that has only lost that label is still its instance's.
	return engine.Marked(live) && age > releaseTime
}

// goesWithProvider says whether a read has failed as it does once the provider's workspace and its Hosts are gone.
func goesWithProvider(child v1alpha1.FormerChild, err error) bool {
	if child.Target == v1alpha1.TargetProvider {
		return apierrors.IsForbidden(err)
	}
	return pass.IsMissingHost(err)
}

func (c *checker) read(ctx context.Context, spec v1alpha1.ReleasedChildSpec) (*unstructured.Unstructured, error) {
	child, export := spec.Child, v1alpha1.ExportKey{Cluster: logicalcluster.Name(spec.Export.Cluster), Name: spec.Export.Name}
	release, err := c.reads.Acquire(ctx, export.Cluster, maxReads)
	if err != nil {
		return nil, err
	}
	defer release()
	at, err := c.Planes.OnHost(export.Host(child.Host)).For(ctx, child.Target, export, logicalcluster.Name(spec.Instance.Cluster))
	if err != nil {
		return nil, err
	}
	gvr := v1alpha1.ComposedResource{APIVersion: child.APIVersion, Resource: child.Resource}.GVR()
	live, _, err := at.Find(ctx, plane.Object{GVR: gvr, Kind: child.Kind, Namespace: child.Namespace, Name: child.Name})
	return live, err
}

// remove leaves a record that was written again since it was read. Its event causes another check.
func (c *checker) remove(ctx context.Context, record *v1alpha1.ReleasedChild) error {
	ctx = kind.WithInternal(genericapirequest.WithNamespace(etcd.WithCluster(ctx, c.loop.Key.Cluster), ""))
	unchanged := &metav1.Preconditions{UID: &record.UID, ResourceVersion: &record.ResourceVersion}
	_, _, err := c.store.Main.Delete(ctx, record.Name, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{Preconditions: unchanged})
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
