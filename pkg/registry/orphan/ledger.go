// Package orphan stores and serves the kind Orphan: what krop keeps although nothing wants it, since when, and why.
package orphan

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
)

// ID identifies the record of an instance or a child. That of the export's blueprint has no UID.
type ID struct {
	Export v1alpha1.ExportKey
	UID    types.UID
}

// IDOf identifies the object that a record is about.
func IDOf(spec v1alpha1.OrphanSpec) ID {
	id := ID{Export: v1alpha1.ExportKey{Cluster: logicalcluster.Name(spec.Export.Cluster), Name: spec.Export.Name}}
	switch {
	case spec.Child != nil:
		id.UID = spec.Child.UID
	case spec.Instance != nil:
		id.UID = spec.Instance.UID
	}
	return id
}

func (id ID) name() string { return deletion.OrphanName(id.Export, id.UID) }

// Of begins the record of a blueprint, or of something that belongs to it.
func Of(export v1alpha1.ExportKey, blueprint string) v1alpha1.OrphanSpec {
	return v1alpha1.OrphanSpec{Blueprint: blueprint, Export: v1alpha1.ExportReference{Cluster: export.Cluster.String(), Name: export.Name}}
}

// Ledger has the records of all orphans. Reads come from memory, may be late, and return records that must not be changed. Safe for
// concurrent use, also by several replicas.
type Ledger struct {
	// Paths names the workspaces of new records; may be nil. It must not be changed once the ledger is used.
	Paths *consumerpaths.Directory

	store   store
	changed func(v1alpha1.OrphanSpec)
	// nameChanged takes the place of changed for names.
	nameChanged func(reservation string)

	mutex   sync.RWMutex
	records map[ID]*v1alpha1.Orphan
	indexes indexes
}

// NewLedger makes a ledger that only has its records in memory, until Open is called.
func NewLedger() *Ledger {
	registerMetrics()
	l := &Ledger{changed: func(v1alpha1.OrphanSpec) {}, nameChanged: func(string) {}, records: map[ID]*v1alpha1.Orphan{}}
	l.store = memory{l}
	return l
}

// Subscribe sets the function that is called after a record was added, changed or removed. It must be set before the ledger is
// used, and must return quickly.
func (l *Ledger) Subscribe(changed func(v1alpha1.OrphanSpec)) { l.changed = changed }

// Get returns a record; nil if there is none.
func (l *Ledger) Get(id ID) *v1alpha1.Orphan {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	return l.records[id]
}

// All returns what all records say.
func (l *Ledger) All() (all []v1alpha1.OrphanSpec) {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	for _, record := range l.records {
		all = append(all, record.Spec)
	}
	return all
}

// IsUnlisted says whether the orphan is a child at the provider or on the host that no inventory lists.
func IsUnlisted(spec v1alpha1.OrphanSpec) bool {
	return (spec.Cause == v1alpha1.CauseInstanceAbsent || spec.Cause == v1alpha1.CauseNotInInventory) && spec.Child.Target != v1alpha1.TargetConsumer
}

// Review records an object that the rule makes an orphan, and adds to its facts what the record says: whether the grace period is
// over, and whether somebody has deleted the Orphan. The period counts from when the cause was first stored, or from when it
// was proven. left is the time until it ends; zero if there is nothing to wait for.
func (l *Ledger) Review(ctx context.Context, spec v1alpha1.OrphanSpec, facts deletion.Facts, grace time.Duration) (_ deletion.Facts, left time.Duration, err error) {
	decided := deletion.Decide(facts)
	if decided.Verdict != deletion.Orphan {
		return facts, 0, nil
	}
	stored, err := l.store.get(ctx, IDOf(spec))
	if err != nil {
		return deletion.Facts{}, 0, fmt.Errorf("reading the record of an orphan: %w", err)
	}
	wasNeeded := stored != nil && stored.Spec.Kept == deletion.KeptNeeded
	if wasNeeded && decided.Kept == "" { // it goes with the last data that has needed it, and gets no grace period of its own
		facts.Expired = true
		return facts, 0, nil
	}
	spec.Cause, spec.Kept, spec.Since, spec.DeleteAfter = facts.Cause, decided.Kept, metav1.Now().Rfc3339Copy(), nil
	isRequested := stored != nil && stored.DeletionTimestamp != nil
	if isRequested && facts.Needed { // its own data no longer keeps it
		spec.Kept = deletion.KeptNeeded
	}
	expires := decided.Kept == "" || spec.Child == nil && losesChildren(facts)
	if stored != nil && stored.Spec.Cause == spec.Cause && !beginsAnew(stored.Spec, facts, expires) {
		spec.Since = stored.Spec.Since
	}
	end := metav1.NewTime(spec.Since.Add(grace)).Rfc3339Copy()
	facts.Expired = !time.Now().Before(end.Time)
	if expires {
		spec.DeleteAfter, left = &end, max(0, time.Until(end.Time))
	}
	if err := l.write(ctx, stored, spec); err != nil {
		return deletion.Facts{}, 0, fmt.Errorf("recording an orphan: %w", err)
	}
	if isRequested {
		facts.Cause = v1alpha1.CauseOrphanDeleted
		facts.BlueprintPaused = facts.BlueprintPaused && l.Get(ID{Export: IDOf(spec).Export}) == nil // an absent provider can't resume
	}
	return facts, left, nil
}

// losesChildren says whether an instance that stays has yet to lose its children without data.
func losesChildren(instance deletion.Facts) bool {
	instance.Data = v1alpha1.DataNone
	return deletion.Decide(instance) == deletion.Decision{Verdict: deletion.Orphan}
}

func (l *Ledger) write(ctx context.Context, stored *v1alpha1.Orphan, spec v1alpha1.OrphanSpec) error {
	spec.Instance = l.withPath(spec.Instance, stored)
	if stored != nil && equality.Semantic.DeepEqual(stored.Spec, spec) {
		return nil
	}
	id := IDOf(spec)
	next := &v1alpha1.Orphan{Spec: spec, ObjectMeta: metav1.ObjectMeta{
		Name: id.name(), Finalizers: []string{v1alpha1.Finalizer},
		Labels: map[string]string{v1alpha1.LabelBlueprint: engine.BlueprintLabel(spec.Blueprint)},
	}}
	next.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Orphan"))
	if stored != nil {
		next.ObjectMeta = stored.ObjectMeta
	} else {
		klog.FromContext(ctx).Info("keeping an orphan; krop orphans lists it", "blueprint", spec.Blueprint, "export", id.Export.String(), "uid", id.UID, "reason", spec.Cause)
	}
	return l.store.put(ctx, next)
}

// withPath returns a copy that names the consumer's workspace. A record keeps the path when nothing else knows it any more.
func (l *Ledger) withPath(instance *v1alpha1.OrphanInstance, stored *v1alpha1.Orphan) *v1alpha1.OrphanInstance {
	if instance == nil {
		return nil
	}
	named := *instance
	named.Workspace = cmp.Or(named.Workspace, l.Paths.Of(logicalcluster.Name(named.Cluster)).String())
	if stored == nil {
		return &named
	}
	if earlier := stored.Spec.Instance; earlier != nil && earlier.Cluster == named.Cluster {
		named.Workspace = cmp.Or(named.Workspace, earlier.Workspace)
	}
	return &named
}

// Forget removes the record of an object that is gone, or wanted again. A record that is not in memory yet stays: the subscriber is
// about to be told of it.
func (l *Ledger) Forget(ctx context.Context, id ID) error {
	if l.Get(id) == nil {
		return nil
	}
	if err := l.store.remove(ctx, id); err != nil {
		return fmt.Errorf("removing the record of an orphan: %w", err)
	}
	return nil
}

// These bound the wait for a record. It comes by a watch of etcd, which takes milliseconds.
const (
	recordPoll     = 5 * time.Millisecond
	recordPatience = 5 * time.Second
)

// Await returns once reads find a record that was just stored.
func (l *Ledger) Await(ctx context.Context, spec v1alpha1.OrphanSpec) error {
	err := wait.PollUntilContextTimeout(ctx, recordPoll, recordPatience, true, func(context.Context) (bool, error) {
		record := l.Get(IDOf(spec))
		return record != nil && record.Spec.Instance.UID == spec.Instance.UID, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for the record of an orphan: %w", err)
	}
	return nil
}

// Request asks for the deletion of an orphan, as deleting the Orphan does.
func (l *Ledger) Request(ctx context.Context, id ID) error { return l.store.request(ctx, id) }

// set changes what is in memory. record is nil if there is none any more.
func (l *Ledger) set(id ID, record *v1alpha1.Orphan) {
	l.mutex.Lock()
	before := l.records[id]
	if before != nil {
		l.unindex(id, before.Spec)
	}
	if record != nil {
		l.index(id, record)
	}
	l.mutex.Unlock()
	switch about := cmp.Or(record, before); {
	case about == nil:
	case about.Spec.Name != nil:
		l.nameChanged(about.Spec.Name.Reservation)
	default:
		l.changed(about.Spec)
	}
}

func (l *Ledger) index(id ID, record *v1alpha1.Orphan) {
	l.records[id] = record
	count(record.Spec, 1)
	l.indexes.set(id, record.Spec, true)
}

func (l *Ledger) unindex(id ID, spec v1alpha1.OrphanSpec) {
	delete(l.records, id)
	count(spec, -1)
	l.indexes.set(id, spec, false)
}

// beginsAnew says that the grace period begins now, since the absence may have been unproven until now. A shard that was missing or
// empty for a day may be in use again before it is restored.
func beginsAnew(stored v1alpha1.OrphanSpec, facts deletion.Facts, expires bool) bool {
	if stored.Cause != v1alpha1.CauseBindingAbsent && stored.Cause != v1alpha1.CauseProviderAbsent {
		return false
	}
	switch stored.Kept {
	case v1alpha1.KeptUnproven:
		return !facts.Unproven
	case v1alpha1.KeptData, v1alpha1.KeptProtected: // these come first, so only the lack of a deadline shows it
		return stored.DeleteAfter == nil && expires
	default:
		return false
	}
}
