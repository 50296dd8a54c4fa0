package cli

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

func TestProvidersSeeTheOutdatedStatusOfAReadyInstance(t *testing.T) {
	instance := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(`{kind: App, metadata: {name: shop}, status: {state: ACTIVE, conditions: [{type: Ready, status: "True"},
  {type: FieldsIgnored, status: "True", reason: NotInRevision}, {type: Authors, status: "True", reason: OverBudget},
  {type: StatusOutdated, status: "True", reason: OverBudget, message: no room}]}}`), instance); err != nil {
		t.Fatal(err)
	}
	team := &consumer{Revisions: map[string]int{}, States: map[string]int{}, Versions: map[string]int{}}
	team.add(instance)
	if len(team.NotReady) != 0 || len(team.Warnings) != 1 {
		t.Fatalf("got %+v, want one warning", team)
	}
	const want = "StatusOutdated: no room"
	for _, onlyNotReady := range []bool{false, true} {
		var out, stderr strings.Builder
		err := reportConsumers(&out, &stderr, []*consumer{team}, "", onlyNotReady)
		if err != nil || !strings.Contains(stderr.String(), want) || strings.Contains(out.String(), want) {
			t.Errorf("got %q and %q (%v), want %q only on standard error", &out, &stderr, err, want)
		}
	}
	if reason, message := rollout.WithoutFailures(team.Warnings); reason != v1alpha1.ReasonOverBudget || !strings.HasSuffix(message, want) {
		t.Errorf("the blueprint says %s: %s", reason, message)
	}
}
