package seats

import (
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
)

// Seats have levels: the calls of each rank, and above them its requests. Whoever holds a seat waits only for lower levels. A level and
// all above it stay under a ceiling, which is lower than that of the level below. So they always leave a seat to what they wait for, on
// any replica and shard.

const (
	levels = 2 * (int(Highest) + 1)
	// minRoom is what watches leave in any case. It gives each level its own ceiling.
	minRoom = 25
	// minSize is the least that a replica takes. Sixteen of them fit into the default budget.
	minSize = minRoom + 6
	// An eighth under each ceiling is kept for holders that have less than fewSeats.
	keptShare, fewSeats = 8, 2
	// Background work gets a quarter of the seats. The rest is for work that somebody waits for.
	backgroundShare = 4
)

// ceilingPercent is of the seats that watches leave. It ends with the writes of height 2. Each further level has one percent less.
var ceilingPercent = [...]int{100, 96, 92, 76, 60, 50, 42, 36}

func ceilingsOf(room int) (ceilings [levels]int) {
	room = max(room, minRoom)
	ceilings[0] = room
	for level := 1; level < levels; level++ {
		listed := min(level, len(ceilingPercent)-1)
		ceilings[level] = max(levels-level, min(ceilings[level-1]-1, room*(ceilingPercent[listed]-(level-listed))/100))
	}
	return ceilings
}

// holder is whom seats count for.
type holder struct {
	tenant logicalcluster.Name
	origin Origin
	level  int
}

type waitingCall struct {
	holder  holder
	flow    holder // see flowOf
	seats   int
	granted chan struct{}
}

// shard counts this replica's seats on one shard.
type shard struct {
	name       string
	size       int
	held       map[holder]int
	background int            // the seats of all holders with that origin
	flows      map[holder]int // the running calls, by their flow
	window     int
	from       [levels]int    // the seats of each level and all above it
	waiting    []*waitingCall // none of them fits

	watches    map[logicalcluster.Name][]*watch
	watchCount int
	promised   int // so many watches may be open, whatever the size
	watchesOf  map[Objects]int
}

func newShard(name string, size int) *shard {
	s := &shard{name: name, held: map[holder]int{}, flows: map[holder]int{}, watches: map[logicalcluster.Name][]*watch{}, watchesOf: map[Objects]int{}}
	s.resize(size)
	for _, use := range []string{useRequest, useWatch, useCall} {
		rejections.WithLabelValues(name, use) // a rate needs the zero
	}
	pacedCalls.WithLabelValues(name)
	return s
}

func (s *shard) resize(size int) {
	s.size = size
	seatLimit.WithLabelValues(s.name).Set(float64(size))
	s.endSurplusWatches()
	s.grant()
}

// free is how many seats a holder can get: none unless it has fewer than are left. So the largest holder is the first to get none.
func (s *shard) free(who holder) int {
	own, ceilings, least := s.held[who], ceilingsOf(s.size-s.watchCount), s.size
	for level, ceiling := range ceilings[:who.level+1] {
		free := ceiling - s.from[level]
		if free <= 0 || own >= max(fewSeats, free-ceiling/keptShare) {
			return 0
		}
		least = min(least, free)
	}
	return least
}

func (s *shard) isEmpty(level int) bool {
	return s.from[level] == 0 || level+1 < levels && s.from[level] == s.from[level+1]
}

// count changes a number, and forgets it at zero.
func count[K comparable](numbers map[K]int, key K, by int) {
	if numbers[key] += by; numbers[key] == 0 {
		delete(numbers, key)
	}
}

func (s *shard) add(who holder, seats int) {
	count(s.held, who, seats)
	if who.origin == Background {
		s.background += seats
	}
	for level := range who.level + 1 {
		s.from[level] += seats
	}
	use := useCall
	if who.level%2 == 1 {
		use = useRequest
	}
	seatsUsed.WithLabelValues(s.name, use).Add(float64(seats))
}

// exceedsShare says whether a call has to wait for other background work. A holder's first call never does: the share may be held by
// another tenant's slow webhook, or by parents that wait for this pass.
func (s *shard) exceedsShare(call *waitingCall) bool {
	if call.holder.origin != Background || s.held[call.holder] == 0 {
		return false
	}
	return s.background+call.seats > s.size/backgroundShare
}

// start gives a call its seats if it fits. One that needs several leaves about as many to requests, which can't wait.
func (s *shard) start(call *waitingCall) bool {
	if s.fillsWindow(call.flow) || s.exceedsShare(call) {
		return false
	}
	free := s.free(call.holder)
	if free == 0 || free < 2*call.seats-1 && !s.isEmpty(call.holder.level) { // higher levels may have left only one seat
		return false
	}
	call.seats = min(call.seats, free)
	s.add(call.holder, call.seats)
	count(s.flows, call.flow, 1)
	close(call.granted)
	return true
}

// grant starts the waiting calls that fit, the oldest first.
func (s *shard) grant() { s.waiting = slices.DeleteFunc(s.waiting, s.start) }
