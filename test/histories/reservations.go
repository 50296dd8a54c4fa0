package histories

import (
	"context"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
	"go.opendefense.cloud/krop/test/histories/judge"
)

// reservations implements reservation.Store in memory. No two calls may write the same record at once.
type reservations struct {
	memory *memory
	// started is the version of the memory when krop was started.
	started int
}

// deadline matches the time up to which a name is reserved for a child that is not written yet.
var deadline = regexp.MustCompile(`"until":"[^"]*"`)

func reservationKey(name string) key { return key{place: inReservations, name: name} }

func (r reservations) versionOf(name string) int64 {
	stored := r.memory.entry(reservationKey(name)).object
	if stored == nil {
		return 0
	}
	version, err := strconv.ParseInt(stored.GetResourceVersion(), 10, 64)
	must(err)
	return version
}

// Get lets the deadlines of earlier events be over, so that no history depends on the clock.
func (r reservations) Get(_ context.Context, name string) ([]byte, int64, error) {
	version := r.versionOf(name)
	if version == 0 {
		return nil, 0, nil
	}
	value, err := json.Marshal(r.memory.entry(reservationKey(name)).object.Object["value"])
	if version <= int64(r.started) {
		value = deadline.ReplaceAll(value, []byte(`"until":"`+epoch.Format(time.RFC3339)+`"`))
	}
	return value, version, err
}

func (r reservations) PutIf(_ context.Context, name string, value []byte, version int64) (bool, error) {
	if r.versionOf(name) != version {
		return false, nil
	}
	record := &unstructured.Unstructured{}
	must(json.Unmarshal([]byte(`{"value":`+string(value)+`}`), &record.Object))
	r.memory.put(updated, reservationKey(name), record)
	return true, nil
}

func (r reservations) Delete(_ context.Context, name string, version int64) error {
	if r.versionOf(name) == version {
		r.memory.put(deleted, reservationKey(name), nil)
	}
	return nil
}

func (r reservations) Versions(_ context.Context, prefix string) (map[string]int64, error) {
	versions := map[string]int64{}
	for _, at := range r.memory.keys(inReservations, "") {
		if strings.HasPrefix(at.name, prefix) {
			versions[at.name] = r.versionOf(at.name)
		}
	}
	return versions, nil
}

// sweepNames is an event, since krop only does it once an hour.
func sweepNames(*position) *action {
	return &action{id: "sweep", do: func(w *world) error {
		must(reservation.Sweep(w.ctx, w.composer.Reservations, w))
		return nil
	}}
}

func freeNames(*position) *action {
	return &action{id: "free", request: judge.FreeNames, do: (*world).freeNames}
}

// freeNames lets krop show the names that were left as Orphans, and deletes them all. No crash comes in between.
func (w *world) freeNames() error {
	shown := orphan.NewLedger()
	keeper := reservation.NewKeeper(w.composer.Reservations, w, shown)
	ended, end := context.WithCancel(w.ctx)
	end()
	keeper.Run(ended) // only stops its queue
	must(reservation.Sweep(w.ctx, keeper, w))
	for _, at := range w.memory.keys(inReservations, "") {
		for _, record := range shown.NamesOf(at.name) {
			must(shown.Request(w.ctx, orphan.IDOf(record.Spec)))
		}
	}
	must(reservation.Sweep(w.ctx, keeper, w))
	w.start(w.memory.objects, w.offer)
	return nil
}
