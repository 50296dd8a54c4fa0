package footprint

import (
	"maps"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
)

// objectKey names a stored object. path is its key as etcd.ParseKey takes it.
type objectKey struct {
	workspace logicalcluster.Name
	path      string
}

// entry is what the ledger knows of an object.
type entry struct {
	// bytes is 0 for an object that was deleted.
	bytes    int64
	revision int64
	// excused is how much of allowanceBytes the object has used.
	excused int64
}

// reservation is the room for a write that was admitted, and is not stored yet.
type reservation struct {
	key objectKey
	// bytes is the size of the object, and extra that of what krop is going to store beside it.
	bytes, extra int64
	// excused is the entry's after the write.
	excused int64
}

// ledger has the size of all stored objects, and the sum of each workspace. Safe for concurrent use.
type ledger struct {
	mutex    sync.Mutex
	entries  map[objectKey]entry
	sums     map[logicalcluster.Name]int64
	reserved map[*reservation]struct{}
	// revision is that of etcd up to which all writes are known. Entries of this replica's own writes can be newer.
	revision int64
}

// replace forgets all entries. Reservations stay.
func (l *ledger) replace(entries map[objectKey]entry, revision int64) {
	sums := map[logicalcluster.Name]int64{}
	for key, each := range entries {
		sums[key.workspace] += each.bytes
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.entries, l.sums, l.revision = entries, sums, revision
}

// observe records an event of etcd. Events have to arrive in order.
func (l *ledger) observe(key objectKey, bytes, revision int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if known := l.entries[key]; revision >= known.revision {
		l.set(key, entry{bytes: bytes, revision: revision, excused: known.excused})
	}
	l.revision = max(l.revision, revision)
}

func (l *ledger) set(key objectKey, next entry) {
	l.sums[key.workspace] += next.bytes - l.entries[key].bytes
	l.entries[key] = next
	if next.bytes == 0 {
		delete(l.entries, key)
	}
	if l.sums[key.workspace] == 0 {
		delete(l.sums, key.workspace)
	}
}

func (l *ledger) advance(revision int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.revision = max(l.revision, revision)
}

func (l *ledger) hasReached(revision int64) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.revision >= revision
}

// reserve succeeds if the workspace stays within the limit, with this write and all others that are in progress.
func (l *ledger) reserve(r *reservation, limit int64) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	needed := l.sums[r.key.workspace] + l.growthBy(r)
	for other := range l.reserved {
		if other.key.workspace == r.key.workspace {
			needed += l.growthBy(other)
		}
	}
	if needed > limit {
		return false
	}
	l.reserved[r] = struct{}{}
	return true
}

func (l *ledger) growthBy(r *reservation) int64 {
	return max(0, r.bytes-l.entries[r.key].bytes) + r.extra
}

// excuse succeeds if the object's allowance covers the growth. Negative growth gives some of it back.
func (l *ledger) excuse(r *reservation, edit change) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	excused := max(0, l.entries[r.key].excused+edit.growth)
	if excused > edit.allowance() {
		return false
	}
	r.excused = excused
	return true
}

// settle ends a reservation. revision is that of the stored object; 0 if nothing was stored. The write counts at once, however late
// its event is.
func (l *ledger) settle(r *reservation, revision int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	delete(l.reserved, r)
	if revision == 0 {
		return
	}
	next := l.entries[r.key]
	if revision > max(l.revision, next.revision) {
		next.bytes, next.revision = r.bytes, revision
	}
	next.excused = r.excused
	l.set(r.key, next)
}

func (l *ledger) sumOf(workspace logicalcluster.Name) int64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.sums[workspace]
}

func (l *ledger) allSums() map[logicalcluster.Name]int64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return maps.Clone(l.sums)
}
