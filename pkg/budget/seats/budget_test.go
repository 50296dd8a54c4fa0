package seats

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
)

var things = Objects{Resource: "things"}

func tenant(i int) logicalcluster.Name { return logicalcluster.Name(fmt.Sprint("t", i)) }

func (s *shard) fits(who holder) bool { return s.free(who) > 0 }

func admit(t *testing.T, b *Budget, work Work) (release func()) {
	t.Helper()
	release, err := b.Admit(work)
	if err != nil {
		t.Fatal(err)
	}
	return release
}

// fill admits requests until one is rejected.
func fill(b *Budget, work Work) (releases []func()) {
	for {
		release, err := b.Admit(work)
		if err != nil {
			return releases
		}
		releases = append(releases, release)
	}
}

type seat struct {
	holder  holder // of a watch, the level is above all others
	release func()
}

// randomLoad takes and releases seats, and returns those that are held in the end.
func randomLoad(t *testing.T, b *Budget, random *rand.Rand) (held []seat) {
	t.Helper()
	s, tenants, watchShare := b.shard(""), 1<<random.IntN(10), random.IntN(6)
	for range 2000 {
		work := Work{Tenant: tenant(random.IntN(tenants)), Rank: Rank(random.IntN(int(Highest) + 1))}
		var taken seat
		switch choice := random.IntN(10); {
		case choice < watchShare:
			taken.holder.level = levels
			taken.release, _ = b.Watch(work.Tenant, things, func() {})
		case choice < 7:
			taken.holder = work.requests()
			taken.release, _ = b.Admit(work)
			for other, seats := range s.held {
				if taken.release == nil && other.level == taken.holder.level && seats >= s.held[taken.holder] && s.fits(other) {
					t.Fatalf("%v is rejected before %v, which has no fewer seats", taken.holder, other)
				}
			}
		case choice < 9 && s.fits(work.calls()):
			taken.holder = work.calls()
			taken.release, _ = b.call(t.Context(), work.Tenant, work)
		case choice == 9 && len(held) > 0:
			at := random.IntN(len(held))
			held[at].release()
			held = slices.Delete(held, at, at+1)
		}
		if taken.release != nil {
			held = append(held, taken)
		}
		if len(held) > s.size {
			t.Fatalf("%d of %d seats are held", len(held), s.size)
		}
	}
	return held
}

func TestAnyLoadStaysInTheBudgetAndCanFinish(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random, b := rand.New(rand.NewPCG(seed, 0)), New(nil, OneShard)
			b.SetReplicas(1 + random.IntN(20))
			held, s := randomLoad(t, b, random), b.shard("")
			slices.SortFunc(held, func(a, b seat) int { return a.holder.level - b.holder.level })
			for _, lowest := range held {
				finish(t, s, lowest.holder)
				lowest.release()
			}
			if len(s.held)+len(s.watches)+s.watchCount > 0 || s.from != [levels]int{} {
				t.Errorf("seats are left: %+v", s)
			}
		})
	}
}

// finish takes a seat on each lower level at once, as the deepest chain of nested writes does.
func finish(t *testing.T, s *shard, who holder) {
	if who.level--; who.level < 0 {
		return
	}
	if !s.fits(who) {
		t.Fatalf("level %d gets no seat beside %v and %d watches, of %d", who.level, s.from, s.watchCount, s.size)
	}
	s.add(who, 1)
	finish(t, s, who)
	s.add(who, -1)
}

func TestEachHeightHasItsOwnRank(t *testing.T) {
	if Write(0) <= Read || Write(budget.Nesting.Default) >= Write(-1) {
		t.Error("ranks overlap")
	}
}

func TestFloodsLeaveSeatsToOthers(t *testing.T) {
	b := New(nil, func(cluster logicalcluster.Name) string { return cluster.String()[:1] })
	alone := len(fill(b, Work{Tenant: tenant(0), Rank: Write(0)}))
	for i := range 20 {
		fill(b, Work{Tenant: tenant(i), Rank: Write(0)})
	}
	for name, work := range map[string]Work{
		"a small tenant":          {Tenant: "tiny", Rank: Write(0)},
		"its parent":              {Tenant: "tiny", Rank: Write(3)},
		"a read of the flooder":   {Tenant: tenant(0)},
		"its nested write":        {Tenant: tenant(0), Rank: Write(0), Origin: Parent},
		"its namespace's removal": {Tenant: tenant(0), Rank: Write(0), Origin: Kcp},
	} {
		if _, err := b.Admit(work); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got := len(fill(b, Work{Tenant: "elsewhere", Rank: Write(0)})); got != alone || alone != 167 {
		t.Errorf("one workspace gets %d writes in, and one on another shard %d; want 167", alone, got)
	}
}

func TestANewReplicaGetsTheSeatsOfTheLargestWatchers(t *testing.T) {
	b, open := New(nil, OneShard), []int{100, 100, 80, 25}
	var releases []func()
	for i, watches := range open {
		for range watches {
			release, err := b.Watch(tenant(i), things, func() { open[i]-- })
			if err != nil {
				t.Fatal(err)
			}
			releases = append(releases, release)
		}
	}
	if b.SetReplicas(2); !slices.Equal(open, []int{50, 50, 50, 25}) {
		t.Errorf("the open watches are %v", open)
	}
	releases[0]() // it was ended
	if _, err := b.Watch(tenant(9), things, func() {}); err != nil || b.shard("").watchCount != 176 {
		t.Errorf("the first watch of a tenant: %v, and %d in all", err, b.shard("").watchCount)
	}
	if _, err := b.Watch(tenant(0), things, func() {}); !budget.IsBusy(err) {
		t.Errorf("another watch: %v", err)
	}
	b.SetReplicas(1)
	if _, err := b.Watch(tenant(0), things, func() {}); err != nil {
		t.Errorf("after the replica has left: %v", err)
	}
}

func TestAWriteOfAWatchedResourceTakesSeveralSeats(t *testing.T) {
	for watches, want := range map[int]int{0: 1, 8: 1, 25: 3, 100: 10} {
		b := New(nil, OneShard)
		for range watches {
			if _, err := b.Watch("watcher", things, func() {}); err != nil {
				t.Fatal(err)
			}
		}
		admit(t, b, Work{Tenant: "writer", Rank: Write(0), Writes: Objects{Resource: "others"}})
		release := admit(t, b, Work{Tenant: "writer", Rank: Write(0), Writes: things})
		got := b.shard("").from[0] - 1
		if release(); got != want || b.shard("").from[0] != 1 {
			t.Errorf("beside %d watches it takes %d, want %d; %d stay held", watches, got, want, b.shard("").from[0])
		}
	}
}

func TestOnlyWatchesThatSeeAWriteAddToItsSeats(t *testing.T) {
	for watched, want := range map[[2]string]int{{"", ""}: 10, {"a", ""}: 10, {"a", "one"}: 10, {"a", "two"}: 1, {"b", ""}: 1} {
		b := New(nil, OneShard)
		for range 100 {
			if _, err := b.Watch("watcher", Objects{Resource: "things", Namespace: watched[0], Name: watched[1]}, func() {}); err != nil {
				t.Fatal(err)
			}
		}
		admit(t, b, Work{Tenant: "writer", Rank: Write(0), Writes: Objects{Resource: "things", Namespace: "a", Name: "one"}})
		if got := b.shard("").from[0]; got != want {
			t.Errorf("beside watches of %q it takes %d, want %d", watched, got, want)
		}
	}
}

func TestWatchesOfAllReplicas(t *testing.T) {
	for name, test := range map[string]struct {
		limits                   budget.Limits
		replicas, watches, seats int
	}{
		"the defaults":     {nil, 4, 400, 500},
		"eight replicas":   {nil, 8, 296, 496},
		"sixteen replicas": {nil, 16, 96, 496},
		"the chart's flag": {budget.Limits{budget.WatchesPerShard: 250}, 2, 500, 550},
		"a raised flag":    {budget.Limits{budget.WatchesPerShard: 1000}, 1, 1000, 1025},
		"a lowered flag":   {budget.Limits{budget.WatchesPerShard: 10}, 1, 10, 500},
		"both flags":       {budget.Limits{budget.WatchesPerShard: 250, budget.RequestsPerShard: 500}, 2, 400, 500},
	} {
		b := New(test.limits, OneShard)
		b.SetReplicas(test.replicas)
		s := b.shard("")
		for err := error(nil); err == nil; {
			_, err = b.Watch(tenant(s.watchCount), things, func() {})
		}
		watches, seats := s.watchCount*test.replicas, (s.watchCount+s.free(holder{}))*test.replicas
		if watches != test.watches || seats != test.seats {
			t.Errorf("%s: %d watches of %d seats, want %d of %d", name, watches, seats, test.watches, test.seats)
		}
		finish(t, s, holder{level: levels})
	}
}
