package nameguard

import (
	"errors"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// ErrCached asks for a new plan from live objects, since no name is reserved because of a cached one.
var ErrCached = errors.New("the name is from a cached object")

// maxPassed bounds the memory of checks, at some 300 bytes each. One that is forgotten is repeated.
const maxPassed = 1 << 16

// Passed remembers the names of existing children that were found to be their consumer's alone. Safe for concurrent use.
type Passed struct{ checks *lru.Cache }

// NewPassed returns a Passed that knows no name.
func NewPassed() *Passed { return &Passed{lru.New(maxPassed)} }

type passedName struct {
	child types.UID
	name  string
}

// passedState is what has to stay the same for a check to count. A record also notes a policy from the child's spec, and the Secret that
// a ready child has.
type passedState struct {
	since      childcache.Moment
	generation int64
	isReady    bool
	outlives   bool
}

// checkPresent checks a name that the child has, unless the child is cached and has passed that check before.
func (g childGuard) checkPresent(name string, check func() nameCheck) nameCheck {
	if g.Since == 0 {
		return check()
	}
	key := passedName{g.live.GetUID(), name}
	state := passedState{g.Since, g.live.GetGeneration(), g.node.Ready || g.child.Ready, g.outlives}
	if g.Resting.Has(g.child.Key) {
		if known, _ := g.Passed.checks.Get(key); known == state {
			return nameCheck{}
		}
		if g.IsUnconfirmed {
			return nameCheck{err: ErrCached}
		}
	}
	result := check()
	if result.err != nil || result.isShared {
		g.Passed.checks.Remove(key)
	} else if !g.DryRun {
		g.Passed.checks.Add(key, state)
	}
	return result
}

// checkReserving is for a check that reserves the name. isPresent says that the child has it already.
func (g childGuard) checkReserving(name string, isPresent bool, check func() nameCheck) nameCheck {
	switch {
	case isPresent:
		return g.checkPresent(name, check)
	case g.IsUnconfirmed:
		return nameCheck{err: ErrCached}
	default:
		return check()
	}
}
