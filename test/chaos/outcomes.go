package main

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/test/testbed"
)

// outcomes checks that data only goes when its owner has given it up, that a password only changes with a rotation, and that no two
// consumers ever have the same secret value. Safe for concurrent use.
type outcomes struct {
	mu        sync.Mutex
	data      map[types.UID]datum
	givenUp   sets.Set[string]
	deleted   int
	passwords map[rotation]string
	// readers has the consumer who had a value first.
	readers  map[string]testbed.User
	findings sets.Set[string]
}

// datum is an object that cannot be made again.
type datum struct{ owner, name string }

// rotation is the time for which a password lasts.
type rotation struct{ owner, name string }

func newOutcomes() *outcomes {
	return &outcomes{givenUp: sets.New[string](), passwords: map[rotation]string{}, readers: map[string]testbed.User{}, findings: sets.New[string]()}
}

func (o *outcomes) giveUp(owner string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.givenUp.Insert(owner)
}

// sawData takes all data that there is now.
func (o *outcomes) sawData(now map[types.UID]datum) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for uid, each := range o.data {
		switch _, remains := now[uid]; {
		case remains:
		case o.givenUp.Has(each.owner):
			o.deleted++
		default:
			o.findings.Insert(fmt.Sprintf("%s of %s is deleted, and nobody has asked for that", each.name, each.owner))
		}
	}
	o.data = now
}

func (o *outcomes) sawPassword(of rotation, value string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if before, seen := o.passwords[of]; seen && before != value {
		o.findings.Insert(fmt.Sprintf("%s has got a second password for the rotation %s", of.owner, of.name))
	}
	o.passwords[of] = value
}

func (o *outcomes) sawSecret(reader testbed.User, name string, values map[string]string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for field, value := range values {
		if first, seen := o.readers[value]; !seen {
			o.readers[value] = reader
		} else if first != reader {
			o.findings.Insert(fmt.Sprintf("the Secret %s of %s has a %s of %s", name, reader, field, first))
		}
	}
}

func (o *outcomes) passwordOf(of rotation) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.passwords[of]
}

func (o *outcomes) count(owner string) (objects int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, each := range o.data {
		if each.owner == owner {
			objects++
		}
	}
	return objects
}

func (o *outcomes) wrong() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.findings) == 0 {
		return nil
	}
	return errors.New(strings.Join(sets.List(o.findings), "; "))
}

func (o *outcomes) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return fmt.Sprintf("%d objects with data are there, %d were deleted on request, consumers have had %d secret values", len(o.data), o.deleted, len(o.readers))
}
