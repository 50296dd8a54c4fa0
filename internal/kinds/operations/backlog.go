package operations

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// backlogChecks is how many instances of the backlog a pass looks up, apart from those that it drops. Chance picks them.
const backlogChecks = 100

// backlog has the instances that still need a successful run. The history can't tell them: it is short, and lacks most skipped parts.
// Safe for concurrent use.
type backlog struct {
	values  *etcd.Values
	folder  string
	writing concurrent.Slots[types.UID]

	mutex   sync.Mutex
	entries map[types.UID]backlogEntry
}

// backlogEntry is stored without encryption, so it has no text of a function.
type backlogEntry struct {
	Instance v1alpha1.RunObject `json:"instance"`
	Failure  failedRun          `json:"failure,omitzero"`
	// Skipped says why the last run has left the instance out.
	Skipped string `json:"skipped,omitempty"`
}

type failedRun struct {
	Name   string `json:"name"`
	Parent string `json:"parent,omitempty"`
	// ByName says that a request has named the instance, so that the selector does not count.
	ByName bool `json:"byName,omitempty"`
}

func (e backlogEntry) hasFailed() bool  { return e.Failure.Name != "" }
func (e backlogEntry) wasSkipped() bool { return e.Skipped != "" }

func anyEntry(backlogEntry) bool { return true }
func clearEntry(e *backlogEntry) { e.Failure, e.Skipped = failedRun{}, "" }

func loadBacklog(ctx context.Context, values *etcd.Values, op types.UID) (*backlog, error) {
	b := &backlog{values: values, folder: "backlog/" + string(op) + "/", entries: map[types.UID]backlogEntry{}}
	names, err := values.Versions(ctx, b.folder)
	for name := range names {
		data, _, err := values.Get(ctx, name)
		if err != nil {
			return nil, err
		}
		if entry := (backlogEntry{}); json.Unmarshal(data, &entry) == nil { // the last owner may just have deleted it
			b.entries[entry.Instance.UID] = entry
		}
	}
	return b, err
}

// where returns entries in random order.
func (b *backlog) where(matches func(backlogEntry) bool) []backlogEntry {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(b.entries)), func(entry backlogEntry) bool { return !matches(entry) })
}

// edit sends no request unless the entry changes.
func (b *backlog) edit(ctx context.Context, instance v1alpha1.RunObject, change func(*backlogEntry)) error {
	release, err := b.writing.Acquire(ctx, instance.UID, 1)
	if err != nil {
		return err
	}
	defer release()
	b.mutex.Lock()
	before := b.entries[instance.UID]
	b.mutex.Unlock()
	before.Instance = instance
	next := before
	switch change(&next); {
	case next == before:
		return nil
	case next.hasFailed(), next.wasSkipped():
		return b.put(ctx, next)
	default:
		return b.drop(ctx, instance.UID)
	}
}

func (b *backlog) editWhere(ctx context.Context, matches func(backlogEntry) bool, change func(*backlogEntry)) error {
	for _, entry := range b.where(matches) {
		if err := b.edit(ctx, entry.Instance, change); err != nil {
			return err
		}
	}
	return nil
}

func (b *backlog) put(ctx context.Context, entry backlogEntry) error {
	data, _ := json.Marshal(entry) // it has only texts and a boolean
	if err := b.values.Put(ctx, b.folder+string(entry.Instance.UID), data); err != nil {
		return err
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.entries[entry.Instance.UID] = entry
	return nil
}

func (b *backlog) drop(ctx context.Context, instance types.UID) error {
	name := b.folder + string(instance)
	_, version, err := b.values.Get(ctx, name)
	if err != nil {
		return err
	}
	if err := b.values.Delete(ctx, name, version); err != nil {
		return err
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	delete(b.entries, instance)
	return nil
}

// record comes before the end of a run is stored, so that a crash repeats it.
func (b *backlog) record(ctx context.Context, run *v1alpha1.OperationRun, end ending) error {
	if run.Spec.Instance == nil || run.Spec.DryRun {
		return nil
	}
	byName := run.Spec.Parent == "" && run.Spec.Trigger == v1alpha1.TriggerRequest
	return b.edit(ctx, *run.Spec.Instance, func(entry *backlogEntry) {
		switch {
		case end.state == v1alpha1.RunSucceeded:
			clearEntry(entry)
		case end.state == v1alpha1.RunFailed:
			entry.Failure = failedRun{Name: run.Name, Parent: run.Spec.Parent, ByName: byName}
		case byName: // whoever has asked sees that it was skipped
		case end.isStillDue:
			entry.Skipped = end.message
		default:
			entry.Skipped = ""
		}
	})
}

// dismiss drops the failures of a run that a user has deleted.
func (b *backlog) dismiss(ctx context.Context, run string) error {
	return b.editWhere(ctx, backlogEntry.hasFailed, func(entry *backlogEntry) {
		if entry.Failure.Name == run || entry.Failure.Parent == run {
			entry.Failure = failedRun{}
		}
	})
}

// pruneBacklog drops the instances that are gone, being deleted, or no longer selected.
func (p *pass) pruneBacklog(ctx context.Context) error {
	served, err := p.served(p.current)
	if _, isMissing := errors.AsType[*noBlueprintError](err); isMissing || p.current.Spec.For == nil {
		return p.backlog.editWhere(ctx, anyEntry, clearEntry)
	}
	if served == nil || p.generation != p.current.Generation {
		return nil
	}
	kept := 0
	for _, entry := range p.backlog.where(anyEntry) {
		if p.isObsolete(ctx, served.Records, entry) {
			if err := p.backlog.edit(ctx, entry.Instance, clearEntry); err != nil {
				return err
			}
		} else if kept++; kept == backlogChecks {
			break
		}
	}
	return nil
}

func (p *pass) isObsolete(ctx context.Context, instances *registry.Records, entry backlogEntry) bool {
	instance, err := instances.GetCached(ctx, instanceKeyOf(entry.Instance))
	if apierrors.IsNotFound(err) || err == nil && instance.GetUID() != entry.Instance.UID { // the cache may be behind
		instance, err = instances.Get(ctx, instanceKeyOf(entry.Instance))
	}
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	return instance.GetUID() != entry.Instance.UID || instance.GetDeletionTimestamp() != nil ||
		!entry.Failure.ByName && !p.op.Instances.Matches(labels.Set(instance.GetLabels()))
}
