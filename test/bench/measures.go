package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// measure is one thing to measure. Each stands for itself, so that it can be taken alone.
type measure struct {
	name string
	// alone starts what it needs; servers shares a test bed with others. One of the two is set.
	alone   func(context.Context, size) ([]result, error)
	servers func(*bench, context.Context, size) ([]result, error)
	on      sharedBed
}

// sharedBed is a test bed for several measures.
type sharedBed int

const (
	commonBed sharedBed = iota
	kroBed
	loadBed
)

var sharedBeds = map[sharedBed]func(context.Context, size, func(*bench)) error{commonBed: withServers, kroBed: withKro, loadBed: withNeighbour}

// usual are the measures of make bench.
const usual = "kro,load-rollout,load-flood,watches,claims,platform,platform-replicated"

// measures are all that there are.
var measures = []measure{
	{name: "kro-ready", servers: (*bench).kroReady, on: kroBed},
	{name: "kro-burst", servers: (*bench).kroBurst, on: kroBed},
	{name: "kro-flip", servers: (*bench).kroFlip, on: kroBed},
	{name: "kro-rollout", servers: (*bench).kroRollout, on: kroBed},
	{name: "kro-start", servers: (*bench).kroStart, on: kroBed},
	{name: "load-rollout", servers: (*bench).duringRollouts, on: loadBed},
	{name: "load-flood", servers: (*bench).duringFlood, on: loadBed},
	{name: "shards", alone: shards},
	{name: "watches", alone: watches},
	{name: "claims", alone: importedClaims},
	{name: "platform", alone: platform},
	{name: "platform-replicated", alone: replicatedPlatform},
	{name: "width", alone: width},
	{name: "calls", alone: callsAtOnce},
	{name: "limits", alone: limits},
	{name: "scale-children", alone: scaleChildren},
	{name: "scale-blueprints", alone: scaleBlueprints},
	{name: "scale-instances", alone: scaleInstances},
	{name: "scale-start", alone: scaleStart},
	{name: "scale-platform", alone: scalePlatform},
	{name: "idle", servers: (*bench).idling},
	{name: "host", servers: (*bench).hostCreates},
	{name: "deletes", servers: (*bench).deletes},
	{name: "memory", servers: (*bench).instanceMemory},
}

// takeAll takes the measures in their order, except that those of one shared test bed follow the first of them.
func (r *record) takeAll(ctx context.Context, much size, chosen []measure) {
	started := map[sharedBed]bool{}
	for _, m := range chosen {
		switch {
		case m.alone != nil:
			r.take(ctx, m.name, func() ([]result, error) { return m.alone(ctx, much) })
		case !started[m.on] && ctx.Err() == nil:
			started[m.on] = true
			sharing := slices.DeleteFunc(slices.Clone(chosen), func(other measure) bool { return other.alone != nil || other.on != m.on })
			r.take(ctx, "the test bed of "+m.name, func() ([]result, error) {
				return nil, sharedBeds[m.on](ctx, much, func(b *bench) { r.takeOn(ctx, b, much, sharing) })
			})
		}
	}
}

func (r *record) takeOn(ctx context.Context, b *bench, much size, chosen []measure) {
	for _, m := range chosen {
		r.take(ctx, m.name, func() ([]result, error) {
			results, err := m.servers(b, ctx, much)
			return results, b.withLogs(err)
		})
	}
}

// choose is the measures of these names, or the usual ones.
func choose(only string) ([]measure, error) {
	var chosen []measure
	for name := range strings.SplitSeq(cmp.Or(only, usual), ",") {
		if name == "kro" {
			chosen = append(chosen, slices.DeleteFunc(slices.Clone(measures), func(m measure) bool { return m.on != kroBed })...)
			continue
		}
		at := slices.IndexFunc(measures, func(m measure) bool { return m.name == name })
		if at < 0 {
			return nil, fmt.Errorf("there is no measure %q: %s", name, strings.Join(names(), ", "))
		}
		chosen = append(chosen, measures[at])
	}
	return chosen, nil
}

func names() []string {
	all := make([]string, 0, len(measures))
	for _, m := range measures {
		all = append(all, m.name)
	}
	return all
}
