package footprint

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestRevisionsAreContentAndSettingsAreNot(t *testing.T) {
	const own, blueprint = "krop.opendefense.cloud/v1alpha1", "ResourceGraphDefinition"
	for _, c := range []struct {
		version, kind, before, after string
		addsContent                  bool
	}{
		{own, blueprint, `"resources":[{"id":"a"},{"id":"b"}]`, `"resources":[{"id":"a"}]`, true},
		{own, blueprint, ``, `"rollout":{"paused":true},"limits":{"instances":1}`, false},
		{own, blueprint, ``, `"rollout":{"restartedAt":"2026-01-01T00:00:00Z"}`, true},
		{own, blueprint, ``, `"dataPolicy":{"default":"Retain"}`, false},
		{own, "Host", ``, `"unschedulable":true`, false},
		{own, "Operation", ``, `"suspend":true`, false},
		{"example.org/v1", "Operation", ``, `"suspend":true`, true},
	} {
		with := func(spec string) *unstructured.Unstructured {
			object := &unstructured.Unstructured{}
			if err := object.UnmarshalJSON([]byte(`{"apiVersion":"` + c.version + `","kind":"` + c.kind + `","spec":{` + spec + `}}`)); err != nil {
				t.Fatal(err)
			}
			return object
		}
		if got, err := changeOf(t.Context(), with(c.after), with(c.before), Programs{}); err != nil || got.addsContent != c.addsContent {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
}

func TestARepairNeedsNoRoomUpToSomeRevisions(t *testing.T) {
	withResources := func(count int, word string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		resources := repeated(count, `{"id":"`+word+`#","template":{"data":{"a":"${schema.spec.a}"}}}`)
		err := object.UnmarshalJSON([]byte(`{"apiVersion":"krop.opendefense.cloud/v1alpha1","kind":"ResourceGraphDefinition","spec":{"resources":[` + resources + `]}}`))
		if err != nil {
			t.Fatal(err)
		}
		return object
	}
	large, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](withResources(50, "a"))
	if err != nil {
		t.Fatal(err)
	}
	annotated := withResources(10, "b")
	annotated.SetAnnotations(map[string]string{corev1.LastAppliedConfigAnnotation: strings.Repeat("x", 200_000)})
	for name, c := range map[string]struct {
		next      *unstructured.Unstructured
		revisions int
		passes    bool
	}{
		"an edit of the same size":  {withResources(10, "b"), 0, true},
		"a larger one":              {withResources(50, "a"), 0, false},
		"a rollback to a large one": {withResources(50, "a"), maxRevisions - 1, true},
		"more than any revision":    {withResources(60, "a"), 2, false},
		"data beside an edit":       {annotated, 0, false},
		"too many revisions":        {withResources(1, "a"), maxRevisions, false},
	} {
		ctx := WithBlueprint(t.Context(), edited{revisions: slices.Repeat(history{{Graph: large.Spec}}, c.revisions)})
		edit, err := changeOf(ctx, c.next, withResources(10, "a"), Programs{})
		if err != nil || new(ledger).excuse(&grant{}, edit, 0) != c.passes {
			t.Errorf("%s: %+v, %v", name, edit, err)
		}
	}
}
