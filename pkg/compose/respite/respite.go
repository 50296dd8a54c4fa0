// Package respite keeps krop from holding up the deletion of a consumer's workspace.
//
// kcp deletes a workspace in rounds. It begins with the cluster-scoped objects of built-in kinds, and only deletes the APIBindings when a
// round finds none left. Until then a cluster-scoped instance lives, and kcp accepts new objects. If krop created a Namespace again as soon
// as it is gone, each round would find one. So krop first reads the workspace's LogicalCluster, with Workspaces. Without the claim for that,
// it can't tell this from any other deletion. Then a Tracker leaves such a child absent until kcp's next round would have come.
package respite

import (
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// growth is how much longer a pause between kcp's rounds can be than the time since the first. The pauses double, and a round that
	// changes the workspace's status counts twice.
	growth = 4
	// longest exceeds kcp's longest pause, which is 1,000 seconds.
	longest = 20 * time.Minute
	// maxChildren bounds the memory, at some 300 bytes each.
	maxChildren = 4096
)

// Child is one of an instance as it is wanted now. So an edit or another revision ends its respite.
type Child struct {
	Workspace            logicalcluster.Name
	Instance             types.UID
	Generation, Revision int64
	Key                  v1alpha1.ObjectKey
}

// deletions are those of one child that follow each other as closely as kcp's rounds can.
type deletions struct {
	first time.Time
	// limit of the respite grows with each. With a fixed one, two children could take turns at being found for ever.
	limit time.Duration
	// absentUntil is zero while the last one goes on.
	absentUntil time.Time
}

// Tracker is a replica's memory. After a restart, a child is created at once, and its next deletion is noted. Safe for concurrent use.
type Tracker struct {
	mutex    sync.Mutex
	children *lru.Cache
	// ends has the end of the latest respite in each workspace. A round must find all its children absent at once.
	ends *lru.Cache
}

// NewTracker remembers nothing yet.
func NewTracker() *Tracker {
	return &Tracker{children: lru.New(maxChildren), ends: lru.New(maxChildren)}
}

// NoteDeletion says that a child is being deleted. One that goes at once needs no respite: kcp's round ends before krop can react.
func (t *Tracker) NoteDeletion(child Child, since time.Time) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	switch known, has := t.get(child); {
	case has && known.absentUntil.IsZero():
	case has && since.Sub(known.absentUntil) < longest:
		t.children.Add(child, deletions{first: known.first, limit: known.limit + longest})
	default:
		t.children.Add(child, deletions{first: since, limit: longest})
	}
}

// AbsentUntil says when a child that is gone may be created again; zero if it may now.
func (t *Tracker) AbsentUntil(child Child, now time.Time) time.Time {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	known, has := t.get(child)
	if !has {
		return time.Time{}
	}
	if known.absentUntil.IsZero() {
		known.absentUntil = now.Add(min(growth*now.Sub(known.first), known.limit))
	}
	value, _ := t.ends.Get(child.Workspace)
	if end, _ := value.(time.Time); end.After(known.absentUntil) {
		known.absentUntil = end
	}
	t.children.Add(child, known)
	t.ends.Add(child.Workspace, known.absentUntil)
	if !known.absentUntil.After(now) {
		return time.Time{}
	}
	return known.absentUntil
}

func (t *Tracker) get(child Child) (deletions, bool) {
	value, _ := t.children.Get(child)
	known, has := value.(deletions)
	return known, has
}
