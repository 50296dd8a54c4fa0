package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed lockers.yaml
var lockersBlueprint string

const (
	// lifeShare is the part of the time that rounds with default instances and last steps get, in addition.
	lifeShare = 3
	// backUpEvery lets most steps finish well within their timeout.
	backUpEvery = time.Second
)

// lifeRun is a test bed with two replicas of krop, and a blueprint that has defaultInstance and beforeDeletion.
type lifeRun struct {
	*run
	users   []*lockerUser
	backups *backups
}

// lifeChaos has servers of its own: the checks of the other rounds know all instances of theirs.
func lifeChaos(ctx context.Context, o options) (findings []string, err error) {
	o.topology = ""
	r := &lifeRun{run: &run{options: o, tally: newTally()}}
	if r.bed, err = testbed.Start(ctx, o.bedOptions()); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.bed.Stop()) }()
	defer r.bed.SecondKrop.Kill()
	r.servers = serversOf(r.bed)
	r.krops = append(r.krops, &keeper{name: "the second krop", Server: r.bed.SecondKrop})
	if err = r.prepareLockers(ctx); err == nil {
		err = r.playLockers(ctx)
	}
	r.say("what happened:%s", r.tally.details())
	if err != nil || len(r.findings) > 0 {
		r.bed.Keep()
		r.say("logs are in %s", r.bed.Dir())
	}
	return r.findings, err
}

func (r *lifeRun) prepareLockers(ctx context.Context) (err error) {
	if r.admin, err = newClient(r.bed, testbed.Admin); err != nil {
		return err
	}
	r.home = &client{http: r.admin.http, url: r.admin.url + ":krop", timeout: requestTimeout}
	if r.onHost, err = newClient(r.bed, testbed.Host); err != nil {
		return err
	}
	r.backups = newBackups(r.onHost)
	if err := errors.Join(r.bed.SecondKrop.Start(ctx), r.bed.Apply(ctx, testbed.Provider, lockersBlueprint)); err != nil {
		return err
	}
	for _, user := range []testbed.User{testbed.Consumer, testbed.Consumer2} {
		u := &lockerUser{lifeRun: r, user: user}
		if u.client, err = newClient(r.bed, user); err != nil {
			return err
		}
		if err := u.bind(ctx); err != nil {
			return err
		}
		r.users = append(r.users, u)
	}
	return nil
}

func (r *lifeRun) playLockers(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer stop()
	for _, server := range r.keepers() {
		background.Go(func() { server.keep(ctx) })
	}
	background.Go(func() {
		for sleep(ctx, backUpEvery) {
			_ = r.backups.work(ctx) // each round ends with a look that must succeed
		}
	})
	r.began = time.Now()
	for round := 0; len(r.findings) == 0 && (round < r.rounds || time.Since(r.began) < r.time/lifeShare); round++ {
		r.report(r.lifeRound(ctx, r.seed+uint64(round)))
	}
	return ctx.Err()
}

func (r *lifeRun) lifeRound(ctx context.Context, seed uint64) error {
	r.say("round of default instances and last steps with seed %d", seed)
	if err := errors.Join(r.mixLockers(ctx, seed), r.awaitReady(ctx)); err != nil {
		return errors.Join(err, r.backups.wrong())
	}
	if err := errors.Join(until(ctx, convergeWithin, r.compareLockers), r.backups.wrong()); err != nil {
		return err
	}
	r.say("round with seed %d is over: %s", seed, r.backups)
	_, err := r.bed.Settled(ctx)
	return errors.Join(err, crashes(r.bed.Krop), crashes(r.bed.SecondKrop))
}

// mixLockers leaves kcp and the host running, so that the checks see each step while it matters.
func (r *lifeRun) mixLockers(ctx context.Context, seed uint64) error {
	front := r.bed.Proxies.Krop
	toSecond := fault{"kcp talks to the second krop", func(context.Context) { front.Lead(r.bed.SecondKrop.Address()) }, func() { front.Lead(r.krop.Address()) }}
	victims := []victim{
		{outages(r.krops[0]), serverCalm, faultLasts},
		{outages(r.krops[1]), serverCalm, faultLasts},
		{[]fault{toSecond}, connectionCalm, connectionCalm},
		{outages(r.etcd), serverCalm, faultLasts},
		{troubles("to kcp", r.bed.Proxies.KCP), connectionCalm, faultLasts},
		{troubles("to the host", r.bed.Proxies.Host), connectionCalm, faultLasts},
	}
	var parts errgroup.Group
	for number, v := range victims {
		parts.Go(func() error {
			r.suffer(ctx, v.disturbances(rand.New(rand.NewPCG(seed, uint64(number))), disturbedFor))
			return nil
		})
	}
	for number, u := range r.users {
		parts.Go(func() error { return u.live(ctx, rand.New(rand.NewPCG(seed, uint64(len(victims)+number)))) })
	}
	return parts.Wait()
}

// compareLockers says what is wrong unless all deletions have finished, and all data has an instance or an Orphan.
func (r *lifeRun) compareLockers(ctx context.Context) error {
	var living []string
	for _, u := range r.users {
		uid, err := u.settled(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", u.user, err)
		}
		living = append(living, uid)
	}
	orphans, err := r.orphans(ctx)
	if err := errors.Join(err, r.backups.work(ctx)); err != nil {
		return err
	}
	return r.backups.accountFor(living, orphans)
}
