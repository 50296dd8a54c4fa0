package compose_test

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// fullStore has no room for any field of an author.
type fullStore struct{ *store }

func (fullStore) RecordIfRoom(context.Context, *unstructured.Unstructured, *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return nil, budget.Refusal("full")
}

func TestWithoutRoomStatusFieldsStayAndReadinessGoesOn(t *testing.T) {
	f := lateWatch{fixture: newFixture(t, twoChildren+unlessBothSayNo, map[string]any{"value": "1"})}
	f.write()
	f.say("a", "first")
	f.apply()
	expect := func(instance *unstructured.Unstructured, said, outdated string, isReady bool) {
		t.Helper()
		got, _, _ := unstructured.NestedString(instance.Object, "status", "said")
		if got != said || condition(t, instance, v1alpha1.ConditionStatusOutdated) != outdated || engine.IsReady(instance) != isReady {
			t.Errorf("want %q, StatusOutdated %q and ready %t, got %v", said, outdated, isReady, instance.Object["status"])
		}
	}
	for _, say := range []string{"wait", "second", "third"} {
		f.say("a", say)
		writes := f.store.writes
		result, err := f.composer.Apply(t.Context(), f.request(), fullStore{f.store})
		if err != nil || result.Err != nil || result.Again == 0 || (say == "third" && f.store.writes != writes) {
			t.Fatalf("%s: %+v, %v, after %d writes", say, result, err, f.store.writes-writes)
		}
		expect(result.Instance, "first", "True", say != "wait")
	}

	f.say("a", "no")
	f.say("b", "no")
	applied, err := f.composer.Apply(t.Context(), f.request(), fullStore{f.store})
	if err != nil {
		t.Fatal(err)
	}
	pruned, err := f.composer.Prune(t.Context(), f.request(), applied.Plan, f.store)
	if err != nil || rows(t, pruned.Instance)["c"][0].Name != "" {
		t.Fatal(pruned, err)
	}
	expect(pruned.Instance, "first", "True", true)
	expect(f.apply().Instance, "no", "", true)
}
