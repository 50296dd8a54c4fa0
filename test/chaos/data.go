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

var (
	//go:embed depots.yaml
	depotsBlueprint string
	//go:embed archives.yaml
	archiveKind string
)

// dataShare is the part of the time that rounds with planted data get, in addition.
const dataShare = 3

// dataRun is a test bed in which two consumers have instances of the same names, with data that krop is not told about. It is judged
// by what is left of that data and by who can read which secret, never by krop's marks.
type dataRun struct {
	*run
	author   *client
	tenants  map[testbed.User]*client
	depots   []*depot
	outcomes *outcomes
	// looking keeps an older look from being recorded after a newer one.
	looking sync.Mutex
}

// dataChaos has servers of its own, since it needs the host's controllers.
func dataChaos(ctx context.Context, o options) (findings []string, err error) {
	o.topology = ""
	r := &dataRun{run: &run{options: o, tally: newTally()}, tenants: map[testbed.User]*client{}, outcomes: newOutcomes()}
	bed := o.bedOptions()
	bed.Workloads, bed.Operators = true, true
	if r.bed, err = testbed.Start(ctx, bed); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.bed.Stop()) }()
	r.servers = serversOf(r.bed)
	if err = r.prepareDepots(ctx); err == nil {
		err = r.playDepots(ctx)
	}
	r.say("what happened:%s", r.tally.details())
	if err != nil || len(r.findings) > 0 {
		r.bed.Keep()
		r.say("logs are in %s", r.bed.Dir())
	}
	return r.findings, err
}

func (r *dataRun) prepareDepots(ctx context.Context) (err error) {
	if r.onHost, err = newClient(r.bed, testbed.Host); err != nil {
		return err
	}
	if r.author, err = newClient(r.bed, testbed.Provider); err != nil {
		return err
	}
	r.author.timeout = writeTimeout
	if _, err := r.bed.Kubectl(testbed.Host).Apply(ctx, archiveKind); err != nil {
		return err
	}
	if err := until(ctx, writeTimeout, func(ctx context.Context) error { return r.applyDepots(ctx, depotsBlueprint).err }); err != nil {
		return err
	}
	for _, user := range []testbed.User{testbed.Consumer, testbed.Consumer2} {
		if err := r.bed.Bind(ctx, user, "depots", "depots.data.example.org"); err != nil {
			return err
		}
		if r.tenants[user], err = newClient(r.bed, user); err != nil {
			return err
		}
		r.tenants[user].timeout = writeTimeout
		r.depots = append(r.depots, newDepot(r, user, "one"), newDepot(r, user, "two"))
	}
	return nil
}

func (r *dataRun) playDepots(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer stop()
	for _, server := range r.keepers() {
		background.Go(func() { server.keep(ctx) })
	}
	background.Go(func() {
		for sleep(ctx, lookEvery) {
			_ = r.look(ctx) // each phase ends with one that must succeed
		}
	})
	r.began = time.Now()
	for round := 0; len(r.findings) == 0 && (round < r.rounds || time.Since(r.began) < r.time/dataShare); round++ {
		r.report(r.dataRound(ctx, r.seed+uint64(round)))
	}
	return ctx.Err()
}

// dataRound has faults amid changes, and then a restore to before other changes.
func (r *dataRun) dataRound(ctx context.Context, seed uint64) error {
	r.say("round of planted data with seed %d", seed)
	steps := []step{r.everyDepot((*depot).write), r.settleDepots}
	if !r.skips("rounds") {
		steps = append(steps, func(ctx context.Context) error { return r.mixDepots(ctx, seed) }, r.awaitReady, r.settleDepots)
	}
	if !r.skips("restore of krop") {
		steps = append(steps, r.restoreOfDepots(rand.New(rand.NewPCG(seed, 0)))...)
	}
	for i, next := range steps {
		if err := errors.Join(next(ctx), until(ctx, patience, r.look), r.outcomes.wrong()); err != nil {
			return fmt.Errorf("step %d of %d: %w", i+1, len(steps), err)
		}
	}
	r.say("round with seed %d is over: %s", seed, r.outcomes)
	_, err := r.bed.Settled(ctx)
	return errors.Join(err, crashes(r.bed.Krop))
}

// mixDepots leaves kcp and the host running, so that their controllers finish whatever krop begins.
func (r *dataRun) mixDepots(ctx context.Context, seed uint64) error {
	var parts errgroup.Group
	number := uint64(0)
	begin := func(part func(context.Context, *rand.Rand) error) {
		number++
		random := rand.New(rand.NewPCG(seed, number))
		parts.Go(func() error { return part(ctx, random) })
	}
	for _, v := range []victim{
		{outages(r.krop), serverCalm, faultLasts},
		{outages(r.etcd), serverCalm, faultLasts},
		{troubles("to kcp", r.bed.Proxies.KCP), connectionCalm, faultLasts},
		{troubles("to the host", r.bed.Proxies.Host), connectionCalm, faultLasts},
	} {
		begin(func(ctx context.Context, random *rand.Rand) error {
			r.suffer(ctx, v.disturbances(random, disturbedFor))
			return nil
		})
	}
	begin(r.editDepots)
	for _, d := range r.depots {
		begin(d.live)
	}
	return parts.Wait()
}

// restoreOfDepots takes krop back to before all instances have grown. Their consumers then apply the latest specs again.
func (r *dataRun) restoreOfDepots(random *rand.Rand) []step {
	also := map[*depot]depotMove{}
	for _, d := range r.depots {
		also[d] = pick(random, depotChanges)
	}
	change := func(d *depot, ctx context.Context) error { return errors.Join(d.grow(ctx), d.make(ctx, also[d])) }
	return []step{
		r.everyDepot((*depot).makeRoom), r.settleDepots, patiently(r.rolloutIsOver), r.backUpKrop,
		r.everyDepot(change), r.settleDepots,
		whileDown(r.restoreKrop, r.members, r.krops), r.everyDepot((*depot).awaitHold),
		r.everyDepot((*depot).write), r.settleDepots,
	}
}

func (r *dataRun) everyDepot(do func(*depot, context.Context) error) step {
	return func(ctx context.Context) error {
		all, ctx := errgroup.WithContext(ctx)
		for _, d := range r.depots {
			all.Go(func() error {
				if err := do(d, ctx); err != nil {
					return fmt.Errorf("%s: %w", d.spec.Owner, err)
				}
				return nil
			})
		}
		return all.Wait()
	}
}

// settleDepots waits until all instances are ready, and have all their data.
func (r *dataRun) settleDepots(ctx context.Context) error {
	return r.everyDepot(func(d *depot, ctx context.Context) error { return until(ctx, convergeWithin, d.settled) })(ctx)
}
