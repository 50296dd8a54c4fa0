package main

import (
	"context"
	"math/rand/v2"
	"time"

	"go.opendefense.cloud/krop/test/testbed/proxy"
)

// fault disturbs one server or connection for a while.
type fault struct {
	name  string
	begin func(context.Context)
	end   func()
}

// victim is a server or connection that has one fault at a time. Those of several victims overlap.
type victim struct {
	faults []fault
	// calm is the longest time between two faults, lasting that of a fault.
	calm, lasting time.Duration
}

const (
	// faultLasts is longer than what krop retries within a request, and shorter than its leases: other replicas take over
	// from time to time.
	faultLasts = 4 * time.Second
	// connectionCalm and serverCalm leave some seconds in which everything works.
	connectionCalm = 10 * time.Second
	serverCalm     = 15 * time.Second
	// kcpCalm is longer, since a restart of kcp takes all of a small machine for 10 s.
	kcpCalm = time.Minute
	// replicaLasts gives a second krop time to start, and to take over its part of the loop.
	replicaLasts = 20 * time.Second
	// slowness is a delay that a connection between continents has.
	slowness = 200 * time.Millisecond
)

// victims are all that is disturbed, in a fixed order, since each has its part of the seed.
func (r *run) victims() []victim {
	proxies := r.bed.Proxies
	return append([]victim{
		{outages(r.krop), serverCalm, faultLasts},
		{r.replicas(), serverCalm, replicaLasts},
		{append(outages(r.etcd), r.fullDisk()), serverCalm, faultLasts},
		{outages(r.host), serverCalm, faultLasts},
		{outages(r.kcp), kcpCalm, faultLasts},
		{troubles("to krop", proxies.Krop), connectionCalm, faultLasts},
		{troubles("to kcp", proxies.KCP), connectionCalm, faultLasts},
		{troubles("to the host", proxies.Host), connectionCalm, faultLasts},
		{append(troubles("to etcd", proxies.Etcd), r.compaction()), connectionCalm, faultLasts},
		{[]fault{r.rotation()}, serverCalm, faultLasts},
		{r.webhookFaults(), serverCalm, webhookLasts},
	}, r.shardedVictims()...)
}

// outages are a server's.
func outages(k *keeper) []fault {
	return []fault{
		{k.name + " is killed", func(context.Context) { k.hold(k.Kill) }, k.release},
		{k.name + " is stopped", func(context.Context) { k.hold(func() { _ = k.Stop() }) }, k.release},
		{k.name + " is paused", func(context.Context) { k.Pause() }, k.Resume},
	}
}

// troubles are a connection's.
func troubles(name string, p *proxy.Proxy) []fault {
	return []fault{
		{"connections " + name + " are slow", func(context.Context) { p.Delay(slowness) }, func() { p.Delay(0) }},
		{"connections " + name + " hang", func(context.Context) { p.Pause() }, p.Resume},
		{"connections " + name + " are cut", func(context.Context) { p.Cut() }, func() {}},
		{"connections " + name + " are refused", func(context.Context) { p.Disconnect() }, p.Reconnect},
	}
}

// disturbance is a fault with its time.
type disturbance struct {
	fault
	calm, lasting time.Duration
}

// disturbances are what a victim suffers within a time.
func (v victim) disturbances(random *rand.Rand, within time.Duration) (all []disturbance) {
	for {
		next := disturbance{pick(random, v.faults), upTo(random, v.calm), upTo(random, v.lasting)}
		if within -= next.calm + next.lasting; within < 0 {
			return all
		}
		all = append(all, next)
	}
}

func upTo(random *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(most)))
}

// suffer brings about disturbances, and ends the one that is on when the context ends.
func (r *run) suffer(ctx context.Context, all []disturbance) {
	for _, each := range all {
		if !sleep(ctx, each.calm) {
			return
		}
		if r.skips(each.name) {
			continue
		}
		r.say("%s for %s", each.name, each.lasting.Round(time.Millisecond))
		r.tally.disturbed(each.name)
		each.begin(ctx)
		sleep(ctx, each.lasting)
		each.end()
	}
}
