package functions

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// krop calls a function at most this often for an idle instance, whatever its ttl.
const shortestPeriod = time.Minute

func TestLongAnIdleInstanceCostsOneCallPerTTLAndNoWrite(t *testing.T) {
	provider, consumer, _ := scene(t)
	for kind, ttl := range map[string]time.Duration{"Usual": time.Minute, "Quick": time.Millisecond} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			provider, consumer, name := terminal{t, provider.user}, terminal{t, consumer.user}, strings.ToLower(kind)
			function := offerNotes(provider, consumer, kind, ttl)
			consumer.apply(instance(kind, name, "text: kept"))
			time.Sleep(shortestPeriod / 4) // for the passes that the create has caused
			version := "get " + name + " " + name + " -o jsonpath=<{.metadata.resourceVersion}>"
			before, writes, calls := consumer.run(version), hostWrites(t, name+"-"), function.calls()

			time.Sleep(2 * shortestPeriod)
			if made := function.calls() - calls; made < 1 || made > 2 {
				t.Errorf("%d calls in two minutes", made)
			}
			if now := hostWrites(t, name+"-"); writes == 0 || now != writes {
				t.Errorf("%d writes of the children, and then %d", writes, now)
			}
			consumer.run(version, before)
		})
	}
}

func (n notes) calls() int {
	n.t.Helper()
	count, err := n.Calls()
	must(n.t, err)
	return count
}

// hostWrites counts krop's writes of the objects whose names have a prefix, including those that changed nothing, but no dry runs.
func hostWrites(t *testing.T, prefix string) (count int) {
	t.Helper()
	requests, err := bed.HostRequests()
	must(t, err)
	for _, request := range requests {
		if slices.Contains([]string{"create", "update", "patch", "delete"}, request.Verb) && !strings.Contains(request.RequestURI, "dryRun") &&
			request.ObjectRef != nil && strings.HasPrefix(request.ObjectRef.Name, prefix) {
			count++
		}
	}
	return count
}
