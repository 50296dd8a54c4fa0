package apiserver

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/storage/watchcache"
)

const (
	// freeListBytes is the size of the decoded objects up to which a list is not charged. So it never waits for the lists of others.
	freeListBytes = 128 << 10
	// maxListWait is how long a list waits for memory. It leaves most of the request's time for the answer.
	maxListWait = 15 * time.Second

	// Copies of an object that are in memory at once: while it is encoded as JSON or as YAML, and while 8 workers delete objects.
	jsonCopies, yamlCopies, deleteCopies = 4, 16, 32
	// pinnedShare is the part of its objects that a streamed list is charged for. It shares them with the cache until they are edited.
	pinnedShare = 16
	// hugeListBytes is twice the default share of a workspace, which is the most that a list can be charged.
	hugeListBytes = 64 << 20
)

// hugeLists lets the process have one copy of that size at a time.
var hugeLists = semaphore.NewWeighted(1)

type listSlotsKey struct{}

// withListSlots names the slots whose memory for bodies the request's lists are charged to.
func withListSlots(ctx context.Context, of *slots) context.Context {
	return context.WithValue(ctx, listSlotsKey{}, of)
}

// listCharge charges a request once for its list, until ctx ends. A list that needs more than a workspace's share runs alone.
type listCharge struct {
	ctx        context.Context
	copies     int
	isStreamed bool

	mutex   sync.Mutex
	charged bool
}

// AdmitList implements watchcache.Admitter.
func (c *listCharge) AdmitList(size watchcache.ListSize) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.charged || size.Total <= freeListBytes {
		return nil
	}
	of := c.ctx.Value(listSlotsKey{}).(*slots) // fairness has admitted every request for objects
	waiting, cancel := context.WithTimeout(c.ctx, maxListWait)
	defer cancel()
	found := routeFrom(c.ctx)
	tenant := "cluster " + found.cluster.String()
	if found.wildcard() {
		tenant = "export " + found.export.String()
	}
	release, err := of.bodies.AcquireWeight(waiting, tenant, c.bytesFor(size))
	if err != nil {
		return of.busy(budget.BodyBytes)
	}
	context.AfterFunc(c.ctx, release)
	if c.copiesAll(size) && size.Total > hugeListBytes {
		if hugeLists.Acquire(waiting, 1) != nil {
			return of.busy(budget.BodyBytes)
		}
		context.AfterFunc(c.ctx, func() { hugeLists.Release(1) })
	}
	c.charged = true
	return nil
}

func (c *listCharge) copiesAll(size watchcache.ListSize) bool { return !c.isStreamed || size.FromEtcd }

func (c *listCharge) bytesFor(size watchcache.ListSize) int {
	if !c.copiesAll(size) {
		return c.copies*size.Largest + size.Total/pinnedShare
	}
	return c.copies * size.Total
}

func (c *listCharge) isCharged() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.charged
}
