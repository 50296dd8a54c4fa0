package gc

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
)

const (
	// sweepDelay is the pause before candidates are checked, so that one read of storage covers many of them.
	sweepDelay = time.Second
	// sweepRetry is how often candidates that could not be decided or deleted are checked again.
	sweepRetry = 10 * time.Second
	// maxReports bounds the records of one consumer's own objects, for each export. Users can write marks on any number of them.
	maxReports = 100
)

// sweepOrphans checks the candidates whose time has come.
func (l *InstanceController) sweepOrphans(ctx context.Context) (done bool) {
	complete := true
	for export, found := range l.candidates.take() {
		if err := l.sweepExport(ctx, export, found); err != nil && ctx.Err() == nil {
			complete = false
			klog.FromContext(ctx).Error(err, "orphans are left for later", "export", export.String())
		}
	}
	sweeps.WithLabelValues(strconv.FormatBool(complete)).Inc()
	if next := l.candidates.next(); !next.IsZero() {
		l.sweep.askAfter(time.Until(next))
	}
	return true
}

// sweepExport returns the first error.
func (l *InstanceController) sweepExport(ctx context.Context, export v1alpha1.ExportKey, found []candidate) (first error) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	s := l.newSweep(ctx, export)
	for stage := range sweepStages {
		for _, c := range found {
			if sweepStage(c) != stage || !l.config.Leases.Owns(c.consumer) {
				continue
			}
			again, err := s.check(ctx, c)
			if err != nil {
				first, again = cmp.Or(first, err), sweepRetry
			}
			if again > 0 {
				l.candidates.add(c, again)
			}
		}
	}
	return first
}

// sweep records, deletes and forgets the orphans among the children of one export.
type sweep struct {
	*InstanceConfig
	neighbours *neighbours
	// holders are by Host.
	holders map[string]*nameguard.Holders
	// kind is nil if the export isn't served. Then orphans are only deleted by name.
	kind      *servedKind
	instances Instances
	// stored reads after the candidates were found. An instance is stored before its children are created, so one that is missing is
	// absent.
	stored storedUIDs
	// recorded is called for each child that stays. For an orphan, check then waits until reads find its record. It may be nil.
	recorded func()
}

func (l *InstanceController) newSweep(ctx context.Context, export v1alpha1.ExportKey) sweep {
	s := sweep{InstanceConfig: &l.config, kind: l.kind(export), neighbours: l.neighbours, holders: map[string]*nameguard.Holders{}}
	if s.kind != nil {
		_, s.instances = s.kind.current()
		s.stored = readStoredUIDs(ctx, s.instances)
	}
	return s
}

// check does what the rule says for a candidate. again is the time until it has to be checked again; zero if an event will tell.
func (s sweep) check(ctx context.Context, c candidate) (again time.Duration, err error) {
	record := s.Orphans.Get(c.id())
	if record != nil && record.Spec.Cause == v1alpha1.CauseStatefulSetDeleted {
		return s.checkClaim(ctx, record.Spec)
	}
	if s.kind == nil && s.IsLoading(c.export) {
		return sweepRetry, nil
	}
	if s.kind == nil && c.target != "" {
		switch {
		case record == nil:
			return 0, nil
		case record.Spec.Kept == v1alpha1.KeptConsumer:
			// Nothing watches the object any more, so the report would never end. If the export comes back, a watch finds it again.
			return 0, s.forget(ctx, c)
		case record.DeletionTimestamp == nil:
			return 0, nil
		}
	}
	if s.wentWithItsInstance(ctx, c) {
		return 0, nil
	}
	o := orphanedChild{candidate: c}
	if o.parent, err = s.instanceOf(ctx, c); err != nil {
		return 0, err
	}
	switch isMoving, err := s.place(ctx, &o); {
	case isMoving, err != nil:
		return 0, err
	case c.target == "" && o.parent != nil: // the record of an instance is up to its passes
		return 0, nil
	case c.target == "", o.row != nil && o.row.State != v1alpha1.StateOrphaned:
		return 0, s.forget(ctx, c)
	}
	switch exists, err := s.read(ctx, &o); {
	case err != nil:
		return 0, fmt.Errorf("reading orphan on plane %s: %w", c.target, err)
	case !exists:
		return 0, s.forget(ctx, c)
	case o.live.GetDeletionTimestamp() != nil:
		_, err := compose.EndRun(ctx, o.at, o.found.GVR, o.live)
		return sweepRetry, err
	}
	switch awaits, err := s.awaitsRestoredInstance(ctx, o); {
	case err != nil:
		return 0, err
	case awaits:
		if s.recorded != nil { // no Orphan keeps its container yet, and the restored instance may no longer want the child
			s.recorded()
		}
		return sweepRetry, s.forget(ctx, c) // the child has no event if that instance goes
	default:
		return s.decide(ctx, o)
	}
}

// wentWithItsInstance is true after a deletion that another replica has finished. Reading the child spares reading the instances.
func (s sweep) wentWithItsInstance(ctx context.Context, c candidate) bool {
	if s.kind == nil || c.target == "" || s.Orphans.Get(c.id()) != nil {
		return false
	}
	if _, indexed := s.kind.index.find(c.instance); indexed {
		return false
	}
	o := orphanedChild{candidate: c}
	_, err := s.read(ctx, &o)
	return err == nil && o.live == nil
}

// forget removes the candidate's record, unless that is about a later instance of the child.
func (s sweep) forget(ctx context.Context, c candidate) error {
	if record := s.Orphans.Get(c.id()); record == nil || record.Spec.Instance.UID != c.instance {
		return nil
	}
	return s.Orphans.Forget(ctx, c.id())
}

// instanceOf reads the candidate's instance from etcd; nil if it isn't there.
func (s sweep) instanceOf(ctx context.Context, c candidate) (*unstructured.Unstructured, error) {
	if s.kind == nil {
		return nil, nil
	}
	key, indexed := s.kind.index.find(c.instance)
	if !indexed {
		stored, err := s.stored(c.consumer)
		if err == nil && stored.Has(c.instance) { // the index is late
			err = errUnconfirmed
		}
		if err != nil {
			return nil, fmt.Errorf("reading instances: %w", err)
		}
		return nil, nil
	}
	instance, err := s.instances.Get(ctx, key)
	if apierrors.IsNotFound(err) || err == nil && instance.GetUID() != c.instance {
		return nil, nil
	}
	return instance, err
}

// rowOf finds a child in an instance's inventory.
func rowOf(instance *unstructured.Unstructured, c candidate) *v1alpha1.ComposedResource {
	if instance == nil {
		return nil
	}
	for _, row := range inventory(instance) {
		key := row.Key()
		if key.Target == v1alpha1.TargetConsumer && c.consumer == c.export.Cluster { // the provider is its own consumer
			key.Target = v1alpha1.TargetProvider
		}
		if row.UID == c.uid || row.Name != "" && key == c.key() {
			return &row
		}
	}
	return nil
}
