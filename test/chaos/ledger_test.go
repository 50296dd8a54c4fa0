package main

import (
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestDataMayOnlyGoIfARequestAskedForIt(t *testing.T) {
	owner, other := &consumer{user: "owner"}, &consumer{user: "other"}
	data := child{identity: identity{plane: "host", instance: "1"}, uid: "data", key: older, consumerCluster: "c"}
	about := func(uid string, code int) answer {
		return answer{outcome: done, code: code, object: &unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"uid": uid}}}}
	}
	deletes := func(c *consumer, dry bool, a answer) func(*ledger) {
		return func(l *ledger) { l.answered(c, writing{verb: remove, key: older, dry: dry}, clock(), a) }
	}
	for name, test := range map[string]struct {
		before func(*ledger)
		lost   int
	}{
		"no request":                   {func(*ledger) {}, 1},
		"its instance is deleted":      {deletes(owner, false, about("1", http.StatusOK)), 0},
		"a deletion without an answer": {deletes(owner, false, answer{outcome: unknown}), 0},
		"a rejected deletion":          {deletes(owner, false, answer{outcome: rejected}), 1},
		"a dry run":                    {deletes(owner, true, about("1", http.StatusOK)), 1},
		"an earlier one of its name":   {deletes(owner, false, about("0", http.StatusOK)), 1},
		"another consumer's":           {deletes(other, false, answer{outcome: unknown}), 1},
		"the binding is deleted":       {func(l *ledger) { l.ask(ofConsumer(owner))() }, 0},
		"a request of the last round":  {func(l *ledger) { l.ask(ofConsumer(owner)); l.close() }, 1},
		"an earlier binding was deleted": {func(l *ledger) {
			l.ask(ofConsumer(owner))()
			l.answered(owner, writing{verb: create, key: older}, clock()+1, about("1", http.StatusCreated))
		}, 1},
		"a request after the loss": {func(l *ledger) {
			l.note("host", nil)
			l.answered(owner, writing{verb: remove, key: older}, clock()+1, about("1", http.StatusOK))
		}, 1},
	} {
		l := newLedger()
		l.users["c"] = owner.user
		l.note("host", []child{data})
		test.before(l)
		replacement := data
		replacement.uid = "empty"
		l.note("host", []child{replacement})
		if _, lost := l.close(); len(lost) != test.lost {
			t.Errorf("%s: lost %v, want %d", name, lost, test.lost)
		}
	}
}
