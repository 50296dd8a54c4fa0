// Package contest slows krop down where another manager keeps changing the fields of a child.
package contest

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// promptReverts is how many changes of a child krop reverts at once. A person or a script that changes a field a few times
	// soon sees that it doesn't last.
	promptReverts = 3
	// After that, krop waits from contestFirst up to contestMost before it reverts the next one. So contestMost is how long a
	// field can have another manager's value.
	contestFirst = time.Second
	contestMost  = 30 * time.Second
	// Memory is how long krop remembers a reverted change. A manager that changes a field less often is no burden.
	Memory = 5 * time.Minute
	// maxContests bounds the memory of reverted changes, at some 200 bytes each.
	maxContests = 16384
)

// Tracker remembers the children in which krop has reverted changes of other managers. If another controller keeps changing a field
// that the blueprint sets, the two would otherwise write as fast as they can, forever. Safe for concurrent use.
type Tracker struct {
	mutex sync.Mutex
	known *cache.LRUExpireCache // contested -> contest
}

// contested is a child of an instance. If either of them is created again, it has another UID, and no history.
type contested struct{ instance, child types.UID }

type contest struct {
	reverts int
	manager string
}

// NewTracker returns a Tracker that knows no change.
func NewTracker() *Tracker { return &Tracker{known: cache.NewLRUExpireCache(maxContests)} }

// Reverted records that krop has reverted a change by a manager.
func (c *Tracker) Reverted(instance, child types.UID, manager string) {
	of := contested{instance, child}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.known.Add(of, contest{reverts: c.get(of).reverts + 1, manager: manager}, Memory)
}

func (c *Tracker) get(of contested) contest {
	found, _ := c.known.Get(of)
	known, _ := found.(contest)
	return known
}

// pause is how long to wait before the next change is reverted; 0 if the child isn't contested.
func (c contest) pause() time.Duration {
	if c.reverts < promptReverts {
		return 0
	}
	pause := contestFirst
	for range c.reverts - promptReverts {
		pause *= 2
		if pause >= contestMost {
			return contestMost
		}
	}
	return pause
}

// Pause returns how long to wait before the next change of a child is reverted; usually 0.
func (c *Tracker) Pause(instance, child types.UID) time.Duration {
	return c.get(contested{instance, child}).pause()
}

// Describe says which children other managers keep changing. Who works on planes that tenants share is not for consumers to
// know.
func (c *Tracker) Describe(instance types.UID, rows []v1alpha1.ComposedResource) []string {
	var out []string
	for _, row := range rows {
		known := c.get(contested{instance, row.UID})
		if row.UID == "" || known.pause() == 0 {
			continue
		}
		manager := "another manager"
		if row.Target == v1alpha1.TargetConsumer {
			manager = strconv.Quote(known.manager)
		}
		out = append(out, fmt.Sprintf("%s: %s keeps changing fields that the blueprint sets, so krop reverts that less often", engine.Describe(row), manager))
	}
	return out
}
