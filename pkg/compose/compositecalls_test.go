package compose_test

import (
	"strings"
	"testing"
)

func TestACompositeAddsNoCallToACreate(t *testing.T) {
	callsOf := func(t *testing.T, composite string) int {
		f, fn := newPipeline(t, strings.Replace(produced, "    steps:", "    composite: "+composite+"\n    steps:", 1), "a", "data-1")
		f.admit()
		f.apply()
		f.expectChildren(1, "a", "copy-a")
		return fn.calls
	}
	without := callsOf(t, "null")
	for _, scope := range []string{"Namespaced", "Cluster", "LegacyCluster"} {
		if with := callsOf(t, "{scope: "+scope+"}"); with != without {
			t.Errorf("%d calls with the scope %s, and %d without a composite", with, scope, without)
		}
	}
}
