package packages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

var errChanged = fmt.Errorf("the Packages of the workspace have changed: %w", kinds.ErrWaiting)

// pass is one reconciliation of a workspace.
type pass struct {
	*Controller
	*workspace
	cluster  logicalcluster.Name
	provider kinds.Provider
	// idle names the Packages that have nothing to do until something changes. The pass skips them, and adds to them.
	idle sets.Set[string]
}

func (s *pass) run(ctx context.Context) error {
	for _, p := range s.packages {
		p.Status.ProviderLostAt = s.provider.LostAt
	}
	if err := s.storeRevisions(ctx); err != nil {
		return err
	}
	var failure, waiting error
	for _, p := range slices.SortedStableFunc(slices.Values(s.packages), func(a, b *v1alpha1.Package) int { return turnOf(a) - turnOf(b) }) {
		if s.idle.Has(p.Name) && s.provider.LostAt == nil {
			continue
		}
		switch err := s.reconcile(klog.NewContext(ctx, klog.FromContext(ctx).WithValues("package", p.Name)), p); {
		case errors.Is(err, kinds.ErrWaiting):
			waiting = err
		case err != nil:
			failure = errors.Join(failure, fmt.Errorf("%s: %w", titleOf(p), err))
		case s.provider.LostAt == nil && !lacksAnything(p) && !isRollingOut(p):
			s.idle.Insert(p.Name)
		}
	}
	return cmp.Or(failure, waiting)
}

// turnOf lets a Package with a consent write what it shares. Those that are being deleted come when the others have listed what they need.
func turnOf(p *v1alpha1.Package) int {
	switch {
	case p.DeletionTimestamp != nil:
		return 2
	case len(consentsOf(p)) > 0 || p.Annotations[v1alpha1.AnnotationAdopt] != "":
		return 0
	default:
		return 1
	}
}

// storeRevisions stores those that were derived, before any object is written. One that moves others comes first, since theirs follow from it.
func (s *pass) storeRevisions(ctx context.Context) error {
	for _, movesOthers := range []bool{true, false} {
		for _, p := range s.active() {
			before := named(s.stored, p.Name).Status
			if (len(p.Status.Current().ForOthers) > 0) != movesOthers || before.Revision == p.Status.Revision && (before.Pending == nil) == (p.Status.Pending == nil) {
				continue
			}
			s.relist(ctx, p, s.packages)
			setInstalling(p)
			if err := s.objects.Report(ctx, p); err != nil {
				return err
			}
		}
	}
	for _, p := range s.active() {
		p.Status.Current().ForOthers = nil
	}
	return nil
}

func (s *pass) reconcile(whole context.Context, p *v1alpha1.Package) (err error) {
	ctx, cancel := context.WithTimeout(whole, packageTimeout)
	defer cancel()
	progress := v1alpha1.ReasonInstalling
	switch {
	case s.provider.LostAt != nil:
		return s.followProvider(ctx, p)
	case p.DeletionTimestamp != nil:
		progress, err = v1alpha1.ReasonDeleting, s.uninstall(ctx, p)
	case s.conflicts[p.Name] != nil:
		setState(p, kinds.Stalled, v1alpha1.ReasonVersionConflict, s.conflicts[p.Name].Error())
	case p.Status.Current() != nil:
		err = s.install(ctx, p)
	}
	switch {
	case errors.Is(err, errChanged), whole.Err() != nil, err == nil && p.DeletionTimestamp != nil:
		return err
	case errors.Is(err, errNoContent):
		setState(p, kinds.Stalled, v1alpha1.ReasonBlocked, err.Error())
	case err != nil && !errors.Is(err, kinds.ErrWaiting) && readyOf(p).Status != metav1.ConditionTrue:
		setState(p, kinds.Reconciling, progress, registry.Unavailable("krop will try again, and its log has the cause", err).Error())
	}
	return cmp.Or(s.objects.Report(whole, p), err)
}

// install writes the current revision, and then removes what only earlier ones had. It leaves the new status in p.
func (s *pass) install(ctx context.Context, p *v1alpha1.Package) error {
	in, err := s.installationOf(ctx, p, s.packages)
	if err != nil {
		return err
	}
	if err := in.load(ctx, nil); err != nil {
		return err
	}
	if err := s.storeInventory(ctx, in); err != nil {
		return err
	}
	rows, err := in.install(ctx, s.isCurrent(ctx))
	if err != nil {
		return err
	}
	leftovers, isDone := p.Status.Objects[len(rows):], false
	if !slices.ContainsFunc(rows, func(row v1alpha1.PackageObject) bool { return !isWritten(row) }) {
		p.Status.Current().Consents = nil
		if leftovers, isDone, err = in.prune(ctx, s.isCurrent(ctx)); err != nil {
			return err
		}
	}
	p.Status.Objects = slices.Concat(rows, leftovers)
	missing, err := in.missingCRDs(ctx)
	if err == nil {
		p.Status.MissingCRDs = missing
	}
	if s.summarize(p); !isDone {
		return kinds.ErrWaiting
	}
	return err
}

// storeInventory lists the objects before they are written.
func (s *pass) storeInventory(ctx context.Context, in *installation) error {
	p, inventory := in.p, in.inventory()
	if !slices.EqualFunc(inventory, p.Status.Objects, func(a, b v1alpha1.PackageObject) bool {
		return keyOfRow(a) == keyOfRow(b) && a.Package == b.Package && a.State == b.State
	}) {
		p.Status.Objects = inventory
		if len(in.unwritten()) > 0 {
			s.summarize(p)
		}
	}
	return s.objects.Report(ctx, p)
}

// uninstall removes what nothing needs, and lets the Package go. What stays keeps its label, so that the package can take it back.
func (s *pass) uninstall(ctx context.Context, p *v1alpha1.Package) error {
	in, err := s.installationOf(ctx, p, s.packages)
	if err != nil {
		return err
	}
	if slices.Contains(p.Finalizers, v1alpha1.Finalizer) && !kinds.KeepsDependents(p) {
		rows, isDone, err := in.prune(ctx, s.isCurrent(ctx))
		if err != nil {
			return err
		}
		if !isDone {
			p.Status.Objects = rows
			setState(p, kinds.Reconciling, v1alpha1.ReasonDeleting, rows[len(rows)-1].Message)
			return kinds.ErrWaiting
		}
	}
	if err := in.noteSources(ctx); err != nil {
		return err
	}
	return s.objects.Release(ctx, p, s.provider)
}

// followProvider writes and deletes no object: each kind decides for itself what becomes of those of a lost provider. The Package goes last.
func (s *pass) followProvider(ctx context.Context, p *v1alpha1.Package) error {
	in, err := s.installationOf(ctx, p, nil)
	if err != nil {
		return err
	}
	if !s.provider.IsGone() || len(in.leftovers()) > 0 {
		return s.objects.Report(ctx, p)
	}
	if err := s.objects.DeleteWithProvider(ctx, p, s.provider); err != nil {
		return err
	}
	return s.objects.Release(ctx, p, s.provider)
}

// isCurrent keeps a slow pass, or a replica that stood still, from writing or deleting by outdated revisions.
func (s *pass) isCurrent(ctx context.Context) func() error {
	return func() error {
		now, err := s.packagesIn(ctx, s.cluster)
		if err == nil && (!sameRevisions(now, s.stored) || !s.Owns(s.cluster)) {
			return errChanged
		}
		return err
	}
}

// sameRevisions says whether no request has changed what the Packages want. A deletion also changes the generation.
func sameRevisions(a, b []*v1alpha1.Package) bool {
	return slices.EqualFunc(a, b, func(a, b *v1alpha1.Package) bool { return a.UID == b.UID && a.Generation == b.Generation })
}
