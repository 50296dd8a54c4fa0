package footprint

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// maxAncestors is more than any instance has. It ends the search in marks that form a circle.
const maxAncestors = 32

// entry is what the ledger knows of an object.
type entry struct {
	// bytes is 0 for an object that was deleted.
	bytes int64
	// payer is that of the object's parent, or else the workspace that has it. It is chosen once, or an edit could move any amount.
	payer    logicalcluster.Name
	revision int64
	excused  excused
}

// excused is what an object has added without room.
type excused struct {
	// bytes are used of allowanceBytes. No later write gives back the part forGood.
	bytes, forGood int64
	// revisions are those of a blueprint beyond its workspace's share.
	revisions int
}

// grant is the room for a write that was admitted, and is not stored yet.
type grant struct {
	key   etcd.ObjectKey
	payer logicalcluster.Name
	// bytes is the size of the object, and extra that of the revision and the schemas that krop is going to keep beside it.
	bytes, extra int64
	// excused is the entry's after the write.
	excused excused
	// isDryRun says that the room is only looked for.
	isDryRun bool
}

// ledger has the size of all stored objects, and the sum that each workspace pays for. Safe for concurrent use.
type ledger struct {
	mutex    sync.Mutex
	entries  map[etcd.ObjectKey]entry
	sums     map[logicalcluster.Name]int64
	reserved map[*grant]struct{}
	// revision is that of etcd up to which all writes are known. Entries of this replica's own writes can be newer.
	revision int64
}

// replace forgets all entries. Reserved room stays.
func (l *ledger) replace(objects map[etcd.ObjectKey]measured, revision int64) {
	entries, sums := make(map[etcd.ObjectKey]entry, len(objects)), map[logicalcluster.Name]int64{}
	for key, each := range objects {
		payer := outermost(objects, key).Cluster
		entries[key] = entry{bytes: each.bytes, payer: payer}
		sums[payer] += each.bytes
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.entries, l.sums, l.revision = entries, sums, revision
}

func outermost(objects map[etcd.ObjectKey]measured, key etcd.ObjectKey) etcd.ObjectKey {
	for range maxAncestors {
		nested := objects[key].nesting
		if nested == nil || objects[nested.parent].bytes == 0 {
			break
		}
		key = nested.parent
	}
	return key
}

// observe records an event of etcd. Events have to arrive in order, so a parent is known before its children.
func (l *ledger) observe(key etcd.ObjectKey, object measured, revision int64) {
	payer := cmp.Or(l.knownPayer(key, object), key.Cluster)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if known := l.entries[key]; revision >= known.revision {
		l.set(key, entry{bytes: object.bytes, payer: payer, revision: revision, excused: known.excused})
	}
	l.revision = max(l.revision, revision)
}

// knownPayer is empty unless the object or its parent is stored.
func (l *ledger) knownPayer(key etcd.ObjectKey, object measured) logicalcluster.Name {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if own := l.entries[key].payer; own != "" || object.nesting == nil {
		return own
	}
	return l.entries[object.nesting.parent].payer
}

func (l *ledger) set(key etcd.ObjectKey, next entry) {
	old := l.entries[key]
	l.charge(old.payer, -old.bytes)
	l.charge(next.payer, next.bytes)
	l.entries[key] = next
	if next.bytes == 0 {
		delete(l.entries, key)
	}
}

func (l *ledger) charge(payer logicalcluster.Name, bytes int64) {
	l.sums[payer] += bytes
	if l.sums[payer] == 0 {
		delete(l.sums, payer)
	}
}

// reserve succeeds if the payer stays within the limit, with this write and all others that are in progress.
func (l *ledger) reserve(g *grant, limit int64) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	needed := l.sums[g.payer] + l.growthBy(g)
	for other := range l.reserved {
		if other.payer == g.payer {
			needed += l.growthBy(other)
		}
	}
	if needed > limit {
		return false
	}
	if !g.isDryRun {
		l.reserved[g] = struct{}{}
	}
	return true
}

func (l *ledger) growthBy(g *grant) int64 {
	return max(0, g.bytes-l.entries[g.key].bytes) + g.extra
}

// excuse succeeds if the object's allowance covers the growth. Negative growth gives some of it back. limit is the payer's budget.
func (l *ledger) excuse(g *grant, edit change, limit int64) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	next := l.entries[g.key].excused
	next.forGood += edit.ofGraph
	next.bytes = max(next.forGood, next.bytes+edit.growth)
	if edit.addsContent || next.bytes > edit.allowance() {
		return false
	}
	if edit.revision > 0 && l.revisionsOf(g.payer)+edit.revision > limit/revisionsShare {
		next.revisions++
		if next.revisions > edit.spareRevisions() {
			return false
		}
	}
	g.excused = next
	return true
}

// revisionsOf reads all entries. Only the edit of a blueprint in a full workspace needs it.
func (l *ledger) revisionsOf(payer logicalcluster.Name) (bytes int64) {
	for key, each := range l.entries {
		if each.payer == payer && key.Resource == revisions {
			bytes += each.bytes
		}
	}
	return bytes
}

// settle ends a grant. revision is that of the stored object; 0 if nothing was stored. The write counts at once, however late its event is.
func (l *ledger) settle(g *grant, revision int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	delete(l.reserved, g)
	if revision == 0 {
		return
	}
	next := l.entries[g.key]
	if revision > max(l.revision, next.revision) {
		next.bytes, next.payer, next.revision = g.bytes, g.payer, revision
	}
	next.excused = g.excused
	l.set(g.key, next)
}

func (l *ledger) sumOf(workspace logicalcluster.Name) int64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.sums[workspace]
}

func (l *ledger) payers() []logicalcluster.Name {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Collect(maps.Keys(l.sums))
}
