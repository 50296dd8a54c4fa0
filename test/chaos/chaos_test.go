package main

import (
	"math/rand/v2"
	"reflect"
	"regexp"
	"testing"
)

// TestTwoShortRounds is the beginning of make chaos SEED=25. In these rounds every server has a fault. Between them krop is restored.
func TestTwoShortRounds(t *testing.T) {
	findings, err := chaos(t.Context(), options{seed: 25, rounds: 2, short: true, skip: regexp.MustCompile("lost volume"), out: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range findings {
		t.Error(each)
	}
}

func TestASeedMakesTheSameRound(t *testing.T) {
	part := func(seed uint64) any {
		r := &run{providers: []*provider{{}, {}}}
		random := rand.New(rand.NewPCG(seed, 1))
		return []any{
			writings(random, "writer", 50), r.consumerMoves(random, 10), r.providerMoves(random, 50, firstDesign()),
		}
	}
	if !reflect.DeepEqual(part(7), part(7)) {
		t.Error("one seed makes two rounds")
	}
	if reflect.DeepEqual(part(7), part(8)) {
		t.Error("two seeds make one round")
	}
}

func TestEditsAreValidAndOfEveryKind(t *testing.T) {
	random, now := rand.New(rand.NewPCG(1, 1)), firstDesign()
	changes := map[string]bool{}
	for range 1000 {
		next := now.edited(random)
		if !next.valid() {
			t.Fatalf("%+v became %+v", now, next)
		}
		for _, n := range next.nodes {
			switch old := now.find(n.id); {
			case old == nil:
				changes["added"] = true
			case old.childKind != n.childKind:
				changes["kind"] = true
			case old.target != n.target:
				changes["target"] = true
			case old.suffix != n.suffix:
				changes["name"] = true
			case old.naming != n.naming:
				changes["naming"] = true
			}
		}
		changes["version"] = changes["version"] || next.later != now.later
		changes[string(next.flaw)], changes[string(next.pace)] = true, true
		if len(next.nodes) < len(now.nodes) {
			changes["dropped"] = true
		}
		now = next
	}
	if len(changes) != 12 { // with none
		t.Errorf("edits are only %v", changes)
	}
}
