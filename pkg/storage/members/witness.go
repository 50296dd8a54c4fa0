package members

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// witness compares etcd's answers with earlier ones. Only a linearizable read proves a loss of data, and only of what was known before
// it was sent: answers overtake each other, and an error proves nothing.
type witness struct {
	idKey string
	// lost ends with the proof as its cause.
	lost context.Context
	lose context.CancelCauseFunc

	mutex sync.Mutex
	seen  knowledge
	// latest has the newest write and the newest deletion that a watch has delivered.
	latest map[mvccpb.Event_EventType]change
}

// change is an event without its value.
type change struct {
	key        []byte
	revision   int64
	isDeletion bool
}

// knowledge is what etcd has said so far.
type knowledge struct {
	revision int64
	// id is empty until krop has given the storage one.
	id string
}

func newWitness(idKey string) *witness {
	w := &witness{idKey: idKey, latest: map[mvccpb.Event_EventType]change{}}
	w.lost, w.lose = context.WithCancelCause(context.Background())
	return w
}

func (w *witness) known() knowledge {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.seen
}

func (w *witness) learn(revision int64) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.seen.revision = max(w.seen.revision, revision)
}

func (w *witness) learnEvents(events []*mvccpb.Event) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for _, event := range events {
		if event.Kv.ModRevision > w.latest[event.Type].revision {
			w.latest[event.Type] = change{key: event.Kv.Key, revision: event.Kv.ModRevision, isDeletion: event.Type == mvccpb.DELETE}
		}
	}
}

func (w *witness) latestChanges() []change {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return slices.Collect(maps.Values(w.latest))
}

// checkChange takes the answer to a linearizable read of the change's key, at its revision.
func (w *witness) checkChange(known change, answer *pb.RangeResponse) error {
	exists := len(answer.Kvs) > 0
	isOlder := exists && answer.Kvs[0].ModRevision != known.revision
	if exists == known.isDeletion || isOlder {
		w.lose(fmt.Errorf("etcd has lost data: its revision %d is not the one that it was", known.revision))
	}
	return context.Cause(w.lost)
}

// checkRevision takes the answer to a linearizable read, and what was known when that was sent.
func (w *witness) checkRevision(known knowledge, answer *pb.RangeResponse) error {
	revision := answer.GetHeader().GetRevision()
	if revision < known.revision {
		w.lose(fmt.Errorf("etcd has lost data: it is at revision %d, and was at %d", revision, known.revision))
	}
	w.learn(revision)
	return context.Cause(w.lost)
}

// checkID is checkRevision for a read of idKey.
func (w *witness) checkID(known knowledge, answer *pb.RangeResponse) error {
	var id string
	if len(answer.Kvs) > 0 {
		id = string(answer.Kvs[0].Value)
	}
	switch {
	case known.id == "" && id != "":
		w.mutex.Lock()
		w.seen.id = id
		w.mutex.Unlock()
	case id == "" && known.id != "":
		w.lose(errors.New("etcd has lost data: the id of the storage is gone"))
	case id != known.id:
		w.lose(fmt.Errorf("etcd has another storage: its id is %q, and was %q", id, known.id))
	}
	return w.checkRevision(known, answer)
}
