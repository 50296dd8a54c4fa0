package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// measure is one thing to measure. Each stands for itself, so that it can be taken alone.
type measure struct {
	name string
	// alone measures before the common test bed starts; servers on it. One of the two is set.
	alone   func(context.Context, size) ([]result, error)
	servers func(*bench, context.Context, size) ([]result, error)
	// long ones are only taken by name.
	long bool
}

// measures are what is measured, in this order: the engine first, as long as nothing else runs; what is idle before there is
// anything else; and what fills memory last.
var measures = []measure{
	{name: "compile", alone: compiles},
	{name: "budgets", alone: budgets},
	{name: "plans", alone: plans},
	{name: "kro", alone: besideKro},
	{name: "baseline", alone: besideBaseline},
	{name: "shards", alone: shards},
	{name: "agent", alone: agents},
	{name: "functions", alone: functions},
	{name: "operations", alone: operations},
	{name: "packages", alone: packages},
	{name: "watches", alone: watches},
	{name: "limits", alone: limits},
	{name: "scale-children", alone: scaleChildren, long: true},
	{name: "scale-blueprints", alone: scaleBlueprints, long: true},
	{name: "scale-instances", alone: scaleInstances, long: true},
	{name: "idle", servers: (*bench).idling},
	{name: "bare", servers: (*bench).bareCreates},
	{name: "composed", servers: (*bench).composedCreates},
	{name: "host", servers: (*bench).hostCreates},
	{name: "events", servers: (*bench).statusEvents},
	{name: "bursts", servers: (*bench).bursts},
	{name: "neighbours", servers: (*bench).neighbours},
	{name: "deletes", servers: (*bench).deletes},
	{name: "edits", servers: (*bench).edits},
	{name: "edits-neighbours", servers: (*bench).editNeighbours},
	{name: "prunes", servers: (*bench).prunes},
	{name: "memory", servers: (*bench).instanceMemory},
	{name: "blueprints", servers: (*bench).blueprintMemory},
	{name: "consumers", servers: (*bench).consumers},
	{name: "restarts", servers: (*bench).restarts},
}

// choose is the measures of these names, or all but the long ones.
func choose(only string) ([]measure, error) {
	if only == "" {
		return slices.DeleteFunc(slices.Clone(measures), func(m measure) bool { return m.long }), nil
	}
	var chosen []measure
	for name := range strings.SplitSeq(only, ",") {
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
