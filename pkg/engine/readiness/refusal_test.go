package readiness

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestTheTableSaysHowARefusalShows(t *testing.T) {
	for status, want := range map[string]*Refusal{
		statusWith("Ready=False", "Synced=True"):                         nil,
		statusWith("Ready=True", "Synced=False, reason: ReconcileError"): {Condition: "Synced=False", Reason: "ReconcileError"},
		statusWith("Synced=True", "LastAsyncOperation=False"):            {Condition: "LastAsyncOperation=False"},
		statusWith("Synced=False, reason: ReconcilePaused"):              {Condition: "Synced=False", Reason: "ReconcilePaused", IsPaused: true},
	} {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("{apiVersion: example.org/v1, kind: Server, "+status+"}"), object); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, RefusalOf(object)); diff != "" {
			t.Errorf("%s: %s", status, diff)
		}
	}
}
