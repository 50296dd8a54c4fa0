package apiserver

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/util/flowcontrol"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/budget/seats"
)

const (
	// maxWriteWait is how long a write waits for a slot. It may be that of a child whose parent waits: the wait ends, with
	// 429, soon enough for the parent's call (15 s) to try once more, and for the parent to answer in time.
	maxWriteWait = 6 * time.Second
	// maxWaiting is how many requests of a cluster wait. More are answered with 429.
	maxWaiting = 200
	// maxWaitingBodies is how many of them wait for memory. Only large bodies have to, and few of these get it in time.
	maxWaitingBodies = 50
	// requestBytes is what a request takes in memory beside its body.
	requestBytes = 64 << 10
	// bodyShares: one workspace gets a quarter of the memory for bodies.
	bodyShares = 4
	// An eighth of the slots is kept for the first two requests of each cluster. Otherwise four clusters could hold them all.
	keptSlotsShare, firstRequests = 8, 2
)

// waited is what is said of a request that has waited too long, or could not even wait.
const waited = "too many are waiting, or this one has waited too long"

// fairness limits how many requests run at one time, and shares the slots fairly among consumers. API priority and fairness can't
// do this here: kcp doesn't serve its API, all requests come from the same user, and its queues have no limit per consumer. A
// single consumer with a slow plane could take every slot.
type fairness struct {
	reads *slots
	// writes are the slots for writes, by the height of the kind that is written (registry.Catalog.Height).
	//
	// A child may itself be an instance that krop serves. Then the parent's write holds a slot while the child's write, which
	// reaches krop through kcp, waits for one. If both used the same slots, parents could hold all of them and wait for their
	// children forever. So a write only waits for writes of lower kinds, and a write of height 0 waits for no other write.
	//
	// The height follows from the blueprints, and not from the request, which callers could forge. Each height has half as many
	// slots as the one below. So all heights together have less than twice the limit.
	writes []*slots
	// blueprints are the slots for writes of krop's own kinds. To preview a blueprint, krop makes dry runs of writes of all heights.
	blueprints *slots
	height     func(v1alpha1.ExportKey) int // of an export's kind; negative for krop's own kinds
	// seats bound what running and waiting requests cost their shard. Slots bound what they cost krop.
	seats *seats.Budget
}

// slots limit one group of requests: reads, or writes of one height. A request first needs memory for its body, and then a slot.
type slots struct {
	name           string
	all, ofCluster *budget.Bound
	maxWait        time.Duration // for memory, and then for a slot
	limits         budget.Limits

	bodies  *budget.FairSemaphore // of bytes
	running *budget.FairSemaphore
	// A request passes one of these before it waits for running. Nobody waits for first.
	first, further *budget.FairSemaphore
}

// The names of slots in metrics.
const (
	readSlots  = "reads"
	writeSlots = "writes"
)

func newFairness(limits budget.Limits, height func(v1alpha1.ExportKey) int, shards *seats.Budget) *fairness {
	reads := slots{name: readSlots, all: budget.Reads, ofCluster: budget.ReadsPerConsumer, maxWait: requestTimeout, limits: limits}
	writes := slots{name: writeSlots, all: budget.Writes, ofCluster: budget.WritesPerConsumer, maxWait: maxWriteWait, limits: limits}
	fair := &fairness{reads: reads.halved(0), blueprints: writes.halved(1), height: height, seats: shards}
	for times := range limits.Of(budget.Nesting) + 1 {
		fair.writes = append(fair.writes, writes.halved(times))
	}
	return fair
}

func (s slots) halved(times int) *slots {
	limit := func(bound *budget.Bound) int { return max(1, s.limits.Of(bound)>>times) }
	bytes := limit(budget.BodyBytes)
	waiting := maxWaitingBodies
	if s.name == readSlots { // lists wait here, and most get their memory soon
		waiting = maxWaiting
	}
	s.bodies = budget.NewFairSemaphore(bytes, bytes/bodyShares, waiting)
	s.running = budget.NewFairSemaphore(limit(s.all), limit(s.ofCluster), maxWaiting)
	s.first = budget.NewFairSemaphore(math.MaxInt, firstRequests, 0)
	s.further = budget.NewFairSemaphore(limit(s.all)-limit(s.all)/keptSlotsShare, limit(s.ofCluster), maxWaiting)
	return &s
}

// limit calls the handler once the request's body is there and the request has a slot.
func (f *fairness) limit(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		found, info := routeFrom(r.Context()), &request.RequestInfo{}
		if known, ok := request.RequestInfoFrom(r.Context()); ok {
			info = known
		}
		of := f.slotsFor(found, info)
		if of == nil {
			handler.ServeHTTP(w, r)
			return
		}
		work := f.workOf(r, info)
		releaseSeat, err := f.admit(r, work)
		if err != nil {
			rejectAtLimit(w, r, info, tooManyRequests(err.Error()))
			return
		}
		defer releaseSeat()
		releaseBody, rejection := of.receive(r.Context(), found)
		if rejection != nil {
			rejectAtLimit(w, r, info, rejection)
			return
		}
		defer releaseBody()
		release, rejection := of.acquire(r.Context(), found)
		if rejection != nil {
			rejectAtLimit(w, r, info, rejection)
			return
		}
		release = sync.OnceFunc(release)
		defer release()
		ctx := seats.Begin(r.Context(), work)
		if staysOpen(r, info) {
			watching, end := withEnd(ctx)
			defer end()
			ctx = flowcontrol.WithInitializationSignal(watching, watchStarted(func() { release(); releaseSeat() }))
		}
		handler.ServeHTTP(w, r.WithContext(withListSlots(ctx, f.reads)))
	})
}

// watchStarted is called once a watch has sent what there is, or a stream is open: from then on it needs no slot, and at most the
// seat of a watch.
type watchStarted func()

// Signal implements flowcontrol.InitializationSignal.
func (s watchStarted) Signal() { s() }

// Wait implements flowcontrol.InitializationSignal. Nobody waits.
func (watchStarted) Wait() {}

// slotsFor returns the slots that a request uses. It returns nil for discovery and OpenAPI requests of shards across all clusters:
// kcp makes them on every discovery of every client, and krop answers them from memory.
func (f *fairness) slotsFor(found *route, info *request.RequestInfo) *slots {
	switch {
	case !info.IsResourceRequest && found.wildcard():
		return nil
	case !info.IsResourceRequest: // documents: that the cluster is bound, and a user may ask, can take requests to kcp
		return f.reads
	}
	switch info.Verb {
	case "get", "list", "watch":
		return f.reads
	}
	height := f.height(found.export)
	if height < 0 {
		return f.blueprints
	}
	return f.writes[min(height, len(f.writes)-1)]
}

// acquire waits for a slot.
func (s *slots) acquire(ctx context.Context, found *route) (release func(), rejection *apierrors.StatusError) {
	ctx, cancel := context.WithTimeout(ctx, s.maxWait)
	defer cancel()
	waitingRequests.WithLabelValues(s.name).Inc()
	defer waitingRequests.WithLabelValues(s.name).Dec()
	release, err := s.take(ctx, found.cluster.String())
	switch {
	case errors.Is(err, budget.ErrFull):
		return nil, s.busy(s.ofCluster)
	case err != nil:
		return nil, s.busy(s.all)
	}
	return release, nil
}

func (s *slots) take(ctx context.Context, cluster string) (release func(), err error) {
	leave, err := s.first.Acquire(ctx, cluster)
	if err != nil {
		if leave, err = s.further.Acquire(ctx, cluster); err != nil {
			return nil, err
		}
	}
	stop, err := s.running.Acquire(ctx, cluster)
	if err != nil {
		leave()
		return nil, err
	}
	return func() { stop(); leave() }, nil
}

// receive reads the request's body once there is memory for it. The memory is the request's until it is released.
func (s *slots) receive(ctx context.Context, found *route) (release func(), rejection *apierrors.StatusError) {
	if found.body == nil {
		return func() {}, nil
	}
	limit := s.limits.Of(budget.RequestBytes)
	size := limit
	if found.body.length >= 0 {
		size = int(min(found.body.length, int64(limit)))
	}
	waiting, cancel := context.WithTimeout(ctx, s.maxWait)
	defer cancel()
	release, err := s.bodies.AcquireWeight(waiting, senderOf(found, callerFrom(ctx)), requestBytes+size)
	if err != nil {
		return nil, s.busy(budget.BodyBytes)
	}
	if err := found.body.receive(limit, time.Duration(s.limits.Of(budget.BodySeconds))*time.Second); err != nil {
		release()
		return nil, s.unreadable(err)
	}
	return release, nil
}

// senderOf names the tenant whose share of the memory a body uses. If a shard sends the request, that is the workspace: kcp has
// checked that the user may write there. Other callers could name any workspace, so their bodies count for the user.
func senderOf(found *route, who *caller) string {
	if who.isShard() {
		return "cluster " + found.cluster.String()
	}
	return "user " + who.GetName()
}

func (s *slots) unreadable(err error) *apierrors.StatusError {
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return apierrors.NewRequestEntityTooLargeError(s.limits.More(budget.RequestBytes).Error())
	case errors.Is(err, os.ErrDeadlineExceeded):
		return status(http.StatusRequestTimeout, metav1.StatusReasonTimeout, s.limits.More(budget.BodySeconds).Error())
	default:
		return apierrors.NewBadRequest(fmt.Sprintf("the body of the request can't be read: %v", err))
	}
}

func (s *slots) busy(bound *budget.Bound) *apierrors.StatusError {
	return tooManyRequests(s.limits.Exceeded(bound, waited).Error())
}
