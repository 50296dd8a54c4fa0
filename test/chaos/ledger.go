package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"go.opendefense.cloud/krop/test/testbed"
)

// ledger checks that no child with data disappears unless a recorded request has asked for it. Safe for concurrent use.
type ledger struct {
	mu sync.Mutex
	// data are the children with data that were seen, by UID. They stay here when krop releases them.
	data     map[string]entry
	requests []*request
	// users own the workspaces, by logical cluster.
	users map[string]testbed.User
	// created is when the request began that has created an instance, by UID.
	created map[string]int64
}

// entry is a child with data.
type entry struct {
	child
	consumer, provider testbed.User
	// missed is when it was first found to be gone; 0 while it exists.
	missed int64
}

// request may delete the data that it covers, from its beginning on. It never covers instances that are created after its end.
type request struct {
	began, ended int64
	covers       scope
}

// scope is the data that a request is about.
type scope func(entry) bool

func ofUID(uid string) scope       { return func(e entry) bool { return e.uid == uid } }
func ofInstance(uid string) scope  { return func(e entry) bool { return e.instance == uid } }
func ofConsumer(c *consumer) scope { return func(e entry) bool { return e.consumer == c.user } }
func ofProvider(p *provider) scope { return func(e entry) bool { return e.provider == p.user } }

func ofKeys(c *consumer, these ...key) scope {
	return func(e entry) bool { return e.consumer == c.user && slices.Contains(these, e.key) }
}

// ofEdits is the data of the resources that a provider changes in this round, if it allows the loss.
func ofEdits(p *provider) scope {
	return func(e entry) bool { return e.provider == p.user && p.allowsLoss() && !p.steady(e.node) }
}

func newLedger() *ledger {
	return &ledger{data: map[string]entry{}, users: map[string]testbed.User{}, created: map[string]int64{}}
}

// addWorkspace makes a workspace unless it is there, and records whose it is.
func (r *run) addWorkspace(ctx context.Context, user testbed.User) error {
	if err := r.bed.AddUser(ctx, user); err != nil {
		return err
	}
	cluster, err := r.bed.Cluster(ctx, user)
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	r.ledger.users[cluster] = user
	return err
}

// ask records a request that begins now.
func (l *ledger) ask(covers scope) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	asked := &request{began: clock(), ended: never, covers: covers}
	l.requests = append(l.requests, asked)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		asked.ended = clock()
	}
}

// answered records a request for an instance, if it has created one or may have deleted one.
func (l *ledger) answered(c *consumer, sent writing, began int64, a answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case sent.dry || a.outcome == rejected:
	case sent.verb == remove && a.outcome == unknown:
		l.requests = append(l.requests, &request{began, never, ofKeys(c, sent.key)})
	case sent.verb == remove && a.object.GetUID() == "": // the answer is a Status
		l.requests = append(l.requests, &request{began, clock(), ofKeys(c, sent.key)})
	case sent.verb == remove:
		l.requests = append(l.requests, &request{began, clock(), ofInstance(string(a.object.GetUID()))})
	case a.outcome == done && a.code == http.StatusCreated:
		l.created[string(a.object.GetUID())] = began
	}
}

// look records which data a plane has now. Only one look runs at a time.
func (l *ledger) look(ctx context.Context, p plane) error {
	objects, err := p.objects(ctx, dataKind, "")
	if err == nil {
		l.note(p.name, objects)
	}
	return err
}

func (l *ledger) note(plane string, objects []child) {
	l.mu.Lock()
	defer l.mu.Unlock()
	exists := map[string]bool{}
	for _, each := range objects {
		exists[each.uid] = true
		if each.instance != "" {
			l.data[each.uid] = entry{child: each, consumer: l.users[each.consumerCluster], provider: l.users[each.providerCluster]}
		}
	}
	for uid, each := range l.data {
		if each.plane == plane && !exists[uid] && each.missed == 0 {
			each.missed = clock()
			l.data[uid] = each
		}
	}
}

// find returns data that existed at the last look.
func (l *ledger) find(these scope) (found []child) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, each := range l.data {
		if each.missed == 0 && these(each) {
			found = append(found, each.child)
		}
	}
	return found
}

// close returns the data that is gone with and without a request, and forgets it and all requests. No deletion may be under way.
func (l *ledger) close() (deleted int, lost []child) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, each := range l.data {
		asksFor := func(r *request) bool {
			return r.began <= each.missed && l.created[each.instance] <= r.ended && r.covers(each)
		}
		switch {
		case each.missed == 0:
		case slices.ContainsFunc(l.requests, asksFor):
			deleted++
		default:
			lost = append(lost, each.child)
		}
	}
	maps.DeleteFunc(l.data, func(_ string, each entry) bool { return each.missed != 0 })
	l.requests = nil
	clear(l.created)
	return deleted, lost
}

// checkData says which data has disappeared without a request since it was called last.
func (r *run) checkData(ctx context.Context) error {
	for _, p := range r.planes() {
		if err := until(ctx, patience, func(ctx context.Context) error { return r.ledger.look(ctx, p) }); err != nil {
			return err
		}
	}
	deleted, lost := r.ledger.close()
	r.tally.saw("data is deleted on request", deleted)
	if len(lost) > 0 {
		return fmt.Errorf("data is gone, and nobody has asked for that: %v", lost)
	}
	return nil
}
