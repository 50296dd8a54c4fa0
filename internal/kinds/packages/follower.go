package packages

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// idlePeriod is how late krop sees that a provider is lost, or that a revision no longer needs a Function.
	idlePeriod = 30 * time.Second
	// No event says that a right, a CRD or a binding is there. The pause between tries doubles from firstRetry to lastRetry.
	firstRetry = 250 * time.Millisecond
	lastRetry  = 10 * time.Second
	// standbyPeriod is how late a replica sees that a workspace has become its own.
	standbyPeriod = 2 * time.Second
	// checkTimeout bounds the work for one Package. The next try continues where it has ended.
	checkTimeout = 2 * time.Minute
)

var (
	errChanged = errors.New("the Packages of the workspace have changed")
	errWaiting = errors.New("an object is waiting")
)

// follower installs the Packages of one workspace, one after the other, since they share objects.
type follower struct {
	*Controller
	cluster logicalcluster.Name
	loop    *follow.Loop

	provider deletion.Provider
	retry    time.Duration
	// packages are those that the current check has read.
	packages []*v1alpha1.Package
}

// Run implements follow.Follower.
func (f *follower) Run(ctx context.Context) {
	f.loop.Repeat(klog.NewContext(ctx, klog.FromContext(ctx).WithValues("cluster", f.cluster)), f.check)
}

func (f *follower) check(ctx context.Context) (pause time.Duration, exists bool) {
	if !f.Owns(f.cluster) {
		f.provider = deletion.Provider{}
		stored, err := f.Packages.ListIn(ctx, f.cluster)
		return standbyPeriod, err != nil || len(stored) > 0
	}
	packages, err := f.packagesIn(ctx, f.cluster)
	if err != nil || len(packages) == 0 {
		return standbyPeriod, err != nil
	}
	if !sameRevisions(packages, f.packages) {
		f.retry = 0
	}
	f.packages = packages
	f.provider.Check(ctx, f.Providers, f.cluster, packages[0].Status.ProviderLostAt)
	if !f.reconcileAll(ctx) {
		f.retry = min(max(2*f.retry, firstRetry), lastRetry)
		return f.retry, true
	}
	f.retry = 0
	return idlePeriod, true
}

// reconcileAll takes those that are being deleted last, when the others have listed what they need.
func (f *follower) reconcileAll(ctx context.Context) (isDone bool) {
	chosen, conflicts := settle(f.packages)
	isDone = true
	for _, isDeleted := range []bool{false, true} {
		for _, p := range f.packages {
			if (p.DeletionTimestamp != nil) != isDeleted {
				continue
			}
			err := f.reconcile(klog.NewContext(ctx, klog.FromContext(ctx).WithValues("package", p.Name)), p, chosen, conflicts[p.Name])
			if err != nil && ctx.Err() == nil && !errors.Is(err, errWaiting) && !errors.Is(err, errChanged) && !apierrors.IsConflict(err) {
				klog.FromContext(ctx).Info("package will be tried again", "package", p.Name, "err", err)
			}
			isDone = isDone && err == nil
		}
	}
	return isDone
}

func (f *follower) reconcile(running context.Context, p *v1alpha1.Package, chosen versions, conflict error) error {
	ctx, cancel := context.WithTimeout(running, checkTimeout)
	defer cancel()
	var err error
	switch p.Status.ProviderLostAt = f.provider.LostAt; {
	case f.provider.LostAt != nil:
		return f.followProvider(ctx, p)
	case p.DeletionTimestamp != nil:
		err = f.uninstall(ctx, p)
	case conflict != nil:
		setReady(p, v1alpha1.ReasonVersionConflict, conflict.Error())
	case p.Status.Current() != nil:
		err = f.install(ctx, p, chosen)
	}
	switch {
	case errors.Is(err, errChanged), running.Err() != nil, err == nil && p.DeletionTimestamp != nil:
		return err
	case errors.Is(err, errNoContent):
		setReady(p, v1alpha1.ReasonBlocked, err.Error())
	case err != nil && !errors.Is(err, errWaiting) && readyOf(p).Status != metav1.ConditionTrue:
		reason := v1alpha1.ReasonInstalling
		if p.DeletionTimestamp != nil {
			reason = v1alpha1.ReasonDeleting
		}
		setReady(p, reason, registry.Unavailable("krop will try again, and its log has the cause", err).Error())
	}
	return cmp.Or(f.save(running, p), err)
}

// install writes the current revision, and then removes what only earlier ones had. It leaves the new status in p.
func (f *follower) install(ctx context.Context, p *v1alpha1.Package, chosen versions) error {
	if err := chosen.adopt(p); err != nil {
		return err
	}
	packages, err := f.load(ctx, f.cluster, p.Status.Current().Packages)
	if err != nil {
		return err
	}
	in, err := f.compare(ctx, p, f.packages, packages)
	if err != nil {
		return err
	}
	inventory := in.inventory()
	if !slices.EqualFunc(inventory, p.Status.Objects, func(a, b v1alpha1.PackageObject) bool { return keyOfRow(a) == keyOfRow(b) && a.Package == b.Package }) {
		p.Status.Objects = inventory
		summarize(p)
	}
	if len(in.unwritten()) > 0 && readyOf(p).Reason == v1alpha1.ReasonInstalled {
		setReady(p, v1alpha1.ReasonInstalling, describeRow(in.unwritten()[0].row(v1alpha1.ObjectPending, "")))
	}
	if err := f.save(ctx, p); err != nil {
		return err
	}
	rows, err := in.install(ctx, f.isCurrent(ctx))
	if err != nil {
		return err
	}
	leftovers, isDone := inventory[len(rows):], false
	if !slices.ContainsFunc(rows, func(row v1alpha1.PackageObject) bool { return !isWritten(row) }) {
		if leftovers, isDone, err = in.prune(ctx, f.isCurrent(ctx)); err != nil {
			return err
		}
	}
	p.Status.Objects = slices.Concat(rows, leftovers)
	if summarize(p); !isDone {
		return errWaiting
	}
	return nil
}

// uninstall removes what nothing needs, and lets the Package go. What stays keeps its label, so that the package can take it back.
func (f *follower) uninstall(ctx context.Context, p *v1alpha1.Package) error {
	if slices.Contains(p.Finalizers, v1alpha1.Finalizer) && !keepsObjects(p) {
		in, err := f.compare(ctx, p, f.packages, nil)
		if err != nil {
			return err
		}
		rows, isDone, err := in.prune(ctx, f.isCurrent(ctx))
		if err != nil {
			return err
		}
		if !isDone {
			p.Status.Objects = rows
			setReady(p, v1alpha1.ReasonDeleting, rows[len(rows)-1].Message)
			return errWaiting
		}
	}
	return f.release(ctx, p, v1alpha1.OthersFinalizers(p))
}

func (f *follower) release(ctx context.Context, p *v1alpha1.Package, finalizers []string) error {
	_, err := f.Packages.EditMetadata(ctx, keyOf(p), func(stored *unstructured.Unstructured) {
		if stored.GetUID() == p.UID && stored.GetDeletionTimestamp() != nil {
			stored.SetFinalizers(slices.DeleteFunc(stored.GetFinalizers(), func(name string) bool { return !slices.Contains(finalizers, name) }))
		}
	})
	return err
}

// followProvider writes and deletes no object: each kind decides for itself what becomes of those of a lost provider. The Package goes last.
func (f *follower) followProvider(ctx context.Context, p *v1alpha1.Package) error {
	in, err := f.compare(ctx, p, nil, nil)
	if err != nil {
		return err
	}
	facts := f.provider.Facts(f.GracePeriod)
	if facts.NotEmpty = len(in.leftovers()) > 0; !deletion.Decide(facts).Removes() {
		return f.save(ctx, p)
	}
	klog.FromContext(ctx).Info("deleting package", "reason", facts.Cause)
	return deletion.Run(facts, func() error {
		if err := f.Packages.DeleteExactly(ctx, keyOf(p), p.UID); err != nil {
			return err
		}
		return f.release(ctx, p, nil) // nobody else can reach it to take a finalizer off
	})
}

// isCurrent keeps a slow pass, or a replica that stood still, from writing or deleting by outdated revisions.
func (f *follower) isCurrent(ctx context.Context) func() error {
	return func() error {
		now, err := f.packagesIn(ctx, f.cluster)
		if err == nil && (!sameRevisions(now, f.packages) || !f.Owns(f.cluster)) {
			return errChanged
		}
		return err
	}
}

// sameRevisions says whether no request has changed what the Packages want. A deletion also changes the generation.
func sameRevisions(a, b []*v1alpha1.Package) bool {
	return slices.EqualFunc(a, b, func(a, b *v1alpha1.Package) bool { return a.UID == b.UID && a.Generation == b.Generation })
}
