package operations

import (
	"context"
	"encoding/json"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// A change that follows a run closely may have been caused by it. Each one adds to the object's heat, and any other change resets that.
const (
	echoTime = 10 * time.Second
	// patchHeat is added after a run that has changed an existing object, and 1 after others, whose effects krop can't see.
	patchHeat = 4
	// throttleHeat lets five such runs follow each other at once.
	throttleHeat               = 5 * patchHeat
	firstThrottle, maxThrottle = 2 * time.Second, 10 * time.Minute
)

// changes is what a session knows about the objects whose changes start runs.
type changes struct {
	feed    *feed
	endFeed context.CancelFunc
	// source says what the feed was started for.
	source  feedSource
	tracked map[types.UID]*tracked
	// startedAt is the revision of etcd from which the changes of instances count.
	startedAt int64
	// isSwept says that all stored records are tracked.
	isSwept bool
}

type feedSource struct {
	spec      string
	instances *registry.Records
}

// record is stored for each object, apart from the history.
type record struct {
	// Change is the number of the last change that has started a run, and Value the hash of the value that needs no further one.
	Change int64  `json:"change"`
	Value  string `json:"value"`
	// Namespace and Name are set while the deletion of the object is to start a run.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
}

type tracked struct {
	record
	// handled is the changedAt of the last change that has started a run. A value that has come back differs only in that.
	handled time.Time
	heat    int
	// started is the last change whose run was there at first, or was created by this session. A later run of another replica does not
	// count: the feed brings its change too, which then leads to the same name.
	started record
}

func (s *session) stopFeed() {
	if s.feed != nil {
		s.endFeed()
		s.changes = changes{}
	}
}

// startFeed also replaces a feed whose Operation or store has changed.
func (s *session) startFeed(ctx context.Context) error {
	served, err := s.served(s.op.Operation)
	if err != nil {
		return err
	}
	source := feedSource{spec: operationplan.ShortHash(s.op.trigger(), s.op.Spec.When, engine.HashOf(s.op.Spec.For))}
	if s.op.Spec.Watch == nil {
		source.instances = served.Records
	}
	if s.feed != nil && s.source == source {
		return nil
	}
	s.stopFeed()
	var startedAt int64
	if source.instances != nil {
		if startedAt, err = s.markStart(ctx); err != nil {
			return err
		}
	}
	ctx, stop := context.WithCancel(s.running)
	started := newFeed(s.executor, s.loop.Wake)
	s.changes = changes{feed: started, endFeed: stop, source: source, tracked: map[types.UID]*tracked{}, startedAt: startedAt}
	s.goroutines.Go(func() { started.follow(ctx, source.instances) })
	return nil
}

func (p *pass) triggerByChanges(ctx context.Context) error {
	if err := p.startFeed(ctx); err != nil {
		return err
	}
	observed, problem := p.feed.snapshot()
	if p.problem = problem; observed == nil {
		return nil
	}
	summaries := p.summaries()
	for uid, seen := range observed {
		if err := p.triggerByChange(ctx, seen, summaries[uid]); err != nil {
			return err
		}
	}
	p.status.Trigger = p.op.trigger()
	return p.sweep(ctx, observed)
}

func (p *pass) triggerByChange(ctx context.Context, seen observation, earlier summary) error {
	known, err := p.track(ctx, seen, earlier.lastChange)
	if err != nil {
		return err
	}
	heat, delay := heatAfter(earlier.lastChange, known.heat, seen.changedAt)
	isDue := seen.value != known.Value || seen.changedAt.After(known.handled) || known.Change == 0 && p.op.watchesAlso(v1alpha1.WatchedExisting)
	if known.heat >= throttleHeat && delay > 0 && (isDue || time.Since(endOf(earlier.lastChange)) < echoTime) {
		if p.throttled == nil || describe(seen.object) < describe(*p.throttled) {
			p.throttled = &seen.object
		}
	}
	if !isDue || !seen.mayRun || p.op.Spec.Suspend || p.mustWait(seen.object.UID, earlier) {
		return nil
	}
	if delay > 0 {
		if left := min(delay, delay-time.Since(endOf(earlier.lastChange))); left > 0 && time.Since(seen.changedAt) < delay {
			p.lookAgain(p.now.Add(left))
			return nil
		}
	}
	change := known.Change + 1
	name := p.op.RunName(v1alpha1.TriggerChange, string(seen.object.UID), strconv.FormatInt(change, 10), seen.value) // a restore turns the count back
	run := newRun(p.op.Operation, name, v1alpha1.TriggerChange, p.now)
	if run.Spec.Change, run.Spec.ValueHash = change, seen.value; p.op.Spec.Watch != nil {
		run.Spec.Watched = &seen.object
	} else {
		run.Spec.Instance = &seen.object
	}
	if err := p.create(ctx, run); err != nil {
		return err
	}
	known.handled, known.heat = seen.changedAt, heat
	known.started = record{Change: change, Value: p.known[run.Name].Spec.ValueHash}
	return p.store(ctx, seen, known, known.started)
}

// heatAfter returns an object's heat with a change, and how long that has to wait.
func heatAfter(last *v1alpha1.OperationRun, heat int, changedAt time.Time) (int, time.Duration) {
	if last == nil || changedAt.IsZero() || changedAt.Sub(endOf(last)) > echoTime {
		return 0, 0
	}
	var delay time.Duration
	if heat >= throttleHeat {
		delay = doubled(firstThrottle, (heat-throttleHeat)/patchHeat, maxThrottle)
	}
	if slices.ContainsFunc(last.Status.Writes, func(write v1alpha1.RunWrite) bool { return write.Action != v1alpha1.WriteCreate }) {
		return heat + patchHeat, delay
	}
	return heat + 1, delay
}

// endOf is now for a run that has not finished.
func endOf(run *v1alpha1.OperationRun) time.Time {
	if end := run.Status.CompletionTime; end != nil {
		return end.Time
	}
	return time.Now()
}

// track returns the record of an object. For one that has none, it stores the value from which changes count.
func (p *pass) track(ctx context.Context, seen observation, lastRun *v1alpha1.OperationRun) (*tracked, error) {
	known := p.tracked[seen.object.UID]
	if known == nil {
		stored, err := p.readRecord(ctx, seen.object.UID)
		if err != nil {
			return nil, err
		}
		known = &tracked{record: stored}
		if lastRun != nil {
			known.started = record{Change: lastRun.Spec.Change, Value: lastRun.Spec.ValueHash}
		}
		if seen.value == stored.Value || known.started.Change > stored.Change && seen.value == known.started.Value {
			known.handled = seen.changedAt // another replica has seen this change too, and was faster
		}
		p.tracked[seen.object.UID] = known
	}
	next := known.record
	if known.started.Change > next.Change { // krop has stopped between creating the run and recording it
		next = known.started
	}
	if !strings.HasPrefix(next.Value, p.op.trigger()+":") {
		var err error
		if next.Value, err = p.firstValue(ctx, seen, next.Value != ""); err != nil {
			return nil, err
		}
	}
	return known, p.store(ctx, seen, known, next)
}

func (p *pass) store(ctx context.Context, seen observation, known *tracked, next record) error {
	if next.Namespace, next.Name = "", ""; seen.mayRun && p.op.watchesAlso(v1alpha1.WatchedDeleted) {
		next.Namespace, next.Name = seen.object.Namespace, seen.object.Name
	}
	if next == known.record {
		return nil
	}
	data, _ := json.Marshal(next) // it has only a number and texts
	err := p.Changes.Put(ctx, p.recordName(seen.object.UID), data)
	if err == nil {
		known.record = next
	}
	return err
}

func (s *session) recordName(object types.UID) string {
	return path.Join(string(s.op.UID), string(object))
}

// readRecord returns the zero value if there is none.
func (s *session) readRecord(ctx context.Context, object types.UID) (found record, _ error) {
	stored, _, err := s.Changes.Get(ctx, s.recordName(object))
	if err == nil && stored != nil {
		err = json.Unmarshal(stored, &found)
	}
	return found, err
}

// forgetChanges deletes the records of all objects that are not kept.
func (s *session) forgetChanges(ctx context.Context, keeps func(types.UID) (bool, error)) error {
	versions, err := s.Changes.Versions(ctx, string(s.op.UID)+"/")
	for name, version := range versions {
		isKept, err := keeps(types.UID(path.Base(name)))
		if err == nil && !isKept {
			err = s.Changes.Delete(ctx, name, version)
		}
		if err != nil {
			return err
		}
	}
	return err
}
