package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	lockersExport = "lockers.life.example.org"
	lockersPath   = "/apis/life.example.org/v1/lockers"
	defaultLocker = "main"
	// lockerPause is the most time between two moves of a consumer.
	lockerPause = 2 * time.Second
)

// lockerUser is the only one who writes in its workspace, besides krop.
type lockerUser struct {
	*lifeRun
	user testbed.User
	*client
	// given is the UID of the present binding's default instance.
	given  string
	orders int
}

// live begins moves for as long as faults come, and finishes each.
func (u *lockerUser) live(ctx context.Context, random *rand.Rand) error {
	type lockerMove struct {
		name move
		do   step
	}
	order := lockerMove{"a locker is ordered and deleted", func(ctx context.Context) error { return u.orderAndDelete(ctx, false) }}
	moves := []lockerMove{
		order, order, order,
		{"the same with a step that times out", func(ctx context.Context) error { return u.orderAndDelete(ctx, true) }},
		{"the default instance is to be deleted", u.tryToDeleteDefault},
		{"the binding is deleted and made again", u.rebind},
	}
	for began := time.Now(); time.Since(began) < disturbedFor && sleep(ctx, upTo(random, lockerPause)); {
		next := pick(random, moves)
		if u.skips(string(next.name)) {
			continue
		}
		u.say("%s: %s", u.user, next.name)
		u.tally.moved(next.name)
		if err := next.do(ctx); err != nil {
			return fmt.Errorf("%s: %s: %w", u.user, next.name, err)
		}
	}
	return ctx.Err()
}

func (u *lockerUser) bind(ctx context.Context) error {
	if err := until(ctx, patience, func(ctx context.Context) error { return u.bed.Bind(ctx, u.user, "lockers", lockersExport) }); err != nil {
		return err
	}
	var err error
	u.given, err = u.awaitLocker(ctx, defaultLocker)
	return err
}

// awaitLocker returns the UID of an instance that is ready, and whose data the checks know.
func (u *lockerUser) awaitLocker(ctx context.Context, name string) (uid string, err error) {
	err = until(ctx, convergeWithin, func(ctx context.Context) error {
		a := u.get(ctx, lockersPath+"/"+name)
		if a.err != nil {
			return a.err
		}
		uid = string(a.object.GetUID())
		return errors.Join(testbed.ConditionIs(a.object, "Ready", "True"), u.backups.work(ctx))
	})
	return uid, err
}

// orderAndDelete does not wait for the deletion, so that it overlaps with the next moves.
func (u *lockerUser) orderAndDelete(ctx context.Context, stuck bool) error {
	u.orders++
	name := fmt.Sprint("order-", u.orders)
	locker := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "life.example.org/v1", "kind": "Locker", "spec": map[string]any{"stuck": stuck}}}
	locker.SetName(name)
	err := until(ctx, patience, func(ctx context.Context) error {
		return u.send(ctx, http.MethodPatch, lockersPath+"/"+name+"?fieldManager=chaos", applyPatch, locker).err
	})
	if err != nil {
		return err
	}
	uid, err := u.awaitLocker(ctx, name)
	if err != nil {
		return err
	}
	u.backups.giveUp(uid)
	return until(ctx, patience, func(ctx context.Context) error { return u.discard(ctx, lockersPath+"/"+name, uid) })
}

func (u *lockerUser) tryToDeleteDefault(ctx context.Context) error {
	a := u.send(ctx, http.MethodDelete, lockersPath+"/"+defaultLocker, jsonType, nil)
	u.tally.count("deletion of the default instance", a)
	if a.outcome == done {
		return errors.New("krop has accepted that")
	}
	return nil
}

func (u *lockerUser) rebind(ctx context.Context) error {
	u.backups.giveUp(u.given)
	err := until(ctx, patience, func(ctx context.Context) error {
		bindings, err := u.list(ctx, bindingsPath)
		for _, binding := range bindings {
			if name, _, _ := unstructured.NestedString(binding.Object, "spec", "reference", "export", "name"); name == lockersExport {
				return u.delete(ctx, bindingsPath+"/"+binding.GetName())
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return u.bind(ctx)
}

// settled returns the UID of the default instance if that is all that is left, and the same since the binding was made.
func (u *lockerUser) settled(ctx context.Context) (string, error) {
	lockers, err := u.list(ctx, lockersPath)
	if err != nil {
		return "", err
	}
	for i := range lockers {
		if locker := &lockers[i]; string(locker.GetUID()) != u.given {
			return "", fmt.Errorf("%s is there, and is not the binding's first default instance: %v", locker.GetName(), conditionsOf(locker))
		}
	}
	if len(lockers) == 0 {
		return "", errors.New("the default instance is missing")
	}
	return u.given, testbed.ConditionIs(&lockers[0], "Ready", "True")
}
