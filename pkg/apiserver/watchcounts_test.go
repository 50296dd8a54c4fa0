package apiserver

import (
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/budget"
)

func TestDirectWatchesHaveTheirOwnBounds(t *testing.T) {
	for _, test := range []struct {
		limits budget.Limits
		want   int
		bound  *budget.Bound
	}{
		{budget.Limits{budget.WatchesPerConsumer: 8000}, 1000, budget.DirectWatchesPerConsumer},
		{nil, 1000, budget.DirectWatchesPerConsumer},
		{budget.Limits{budget.WatchesPerConsumer: 3}, 1000, budget.DirectWatchesPerConsumer},
		{budget.Limits{budget.DirectWatchesPerConsumer: 3}, 3, budget.DirectWatchesPerConsumer},
		{budget.Limits{budget.WatchesPerConsumer: 3, budget.DirectWatchesPerConsumer: 9000}, 5000, budget.DirectWatches},
	} {
		counts := newWatchCounts(test.limits, nil)
		var releases []func()
		release, err := counts.acquireDirect("c")
		for ; err == nil; release, err = counts.acquireDirect("c") {
			releases = append(releases, release)
		}
		if over := new(budget.Over); len(releases) != test.want || !errors.As(err, &over) || over.Bound != test.bound {
			t.Errorf("%d watches and then %v; want %d and %s", len(releases), err, test.want, test.bound.Name)
		}
		for _, release := range releases {
			release()
		}
		if counts.allDirect+len(counts.direct) > 0 {
			t.Errorf("%s: closed watches still count", test.bound.Name)
		}
	}
}
