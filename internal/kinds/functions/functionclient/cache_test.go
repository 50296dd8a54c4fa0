package functionclient

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/component-base/metrics/testutil"

	"go.opendefense.cloud/krop/pkg/budget"
)

func TestAnAnswerIsReusedForTheSameFunctionConsumerAndCall(t *testing.T) {
	RegisterMetrics()
	callsByResult.Reset()
	s := serve(t, answering(t, `{meta: {ttl: 3600s}, desired: {resources: {web: {resource: {kind: A}}}}}`))
	runner, call := pipeline(t, s)
	runner.Cache = NewCache(nil)
	for i, change := range []func(){
		func() {},
		func() { call.Hash = "other" },
		func() { call.Consumer = "other" },
		func() { call.Steps[0].Input = []byte(`{}`) },
		func() { runner.Functions.(Static)["a"] = s.connect(t, patient) },
	} {
		change()
		called, reused := mustRun(t, runner, call), mustRun(t, runner, call)
		equal(t, len(s.requests()), i+1)
		equal(t, reused.Objects, called.Objects)
		if reused.TTL <= 0 || reused.TTL >= called.TTL {
			t.Errorf("%s are left of %s", reused.TTL, called.TTL)
		}
	}
	for _, result := range []string{"answered", "cached"} {
		counted, err := testutil.GetCounterMetricValue(callsByResult.WithLabelValues(result))
		succeeds(t, err)
		equal(t, counted, 5.0)
	}
}

func TestAFreshCallReusesNoAnswer(t *testing.T) {
	s := serve(t, answering(t, `{meta: {ttl: 3600s}}`))
	runner, call := pipeline(t, s)
	runner.Cache, call.Fresh = NewCache(nil), true
	mustRun(t, runner, call)
	mustRun(t, runner, call)
	call.Fresh = false
	mustRun(t, runner, call)
	equal(t, len(s.requests()), 2)
}

func TestSomeAnswersAreNotReused(t *testing.T) {
	for name, answer := range map[string]string{
		"no ttl":      `{}`,
		"expired":     `meta: {ttl: 0.000000001s}`,
		"another tag": `meta: {ttl: 3600s, tag: other}`,
		"fatal":       `{meta: {ttl: 3600s}, results: [{severity: SEVERITY_FATAL}]}`,
	} {
		s := serve(t, answering(t, answer))
		runner, call := pipeline(t, s)
		runner.Cache = NewCache(nil)
		for range 2 {
			_, _ = runner.Run(t.Context(), call)
		}
		if calls := len(s.requests()); calls != 2 {
			t.Errorf("%s: %d calls", name, calls)
		}
	}
}

func TestTheCacheKeepsTheNewestAnswersUntilTheyExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entry := cached{answer: make([]byte, 1000), expires: time.Now().Add(time.Minute)}
		cache := NewCache(budget.Limits{budget.FunctionCacheBytes: 3 * entry.size()})
		kept := func() (calls []int) {
			for i := range 5 {
				if _, found := cache.get(cacheKey{call: strconv.Itoa(i)}); found {
					calls = append(calls, i)
				}
			}
			return calls
		}
		for _, i := range []int{0, 1, 2, 3, 4, 4} {
			cache.put(cacheKey{call: strconv.Itoa(i)}, entry)
		}
		equal(t, kept(), []int{2, 3, 4})
		time.Sleep(time.Minute)
		equal(t, []int{len(kept()), cache.entries.Size()}, []int{0, 0})
	})
}
