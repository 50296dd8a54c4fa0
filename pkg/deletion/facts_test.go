package deletion

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAParentHasTheDataAndTheProtectionOfItsNestedInstance(t *testing.T) {
	with := func(row v1alpha1.ComposedResource) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		object.SetName("any")
		row.Name = "child"
		if err := engine.SetComposition(object, v1alpha1.Composition{Resources: []v1alpha1.ComposedResource{row}}); err != nil {
			t.Fatal(err)
		}
		return object
	}
	parent, plain := with(v1alpha1.ComposedResource{Nested: true, HoldsData: v1alpha1.DataNone}), with(v1alpha1.ComposedResource{HoldsData: v1alpha1.DataNone})
	protected := plain.DeepCopy()
	v1alpha1.Annotate(protected, v1alpha1.AnnotationProtected, "true")
	for name, c := range map[string]struct {
		nested        *unstructured.Unstructured
		err           error
		want          Facts
		isGone, fails bool
	}{
		"without data":       {nested: plain, want: Facts{Data: v1alpha1.DataNone}},
		"with data":          {nested: with(v1alpha1.ComposedResource{HoldsData: v1alpha1.DataHeld}), want: Facts{Data: v1alpha1.DataHeld, HasDataOutside: true}},
		"protected":          {nested: protected, want: Facts{Data: v1alpha1.DataNone, Protected: true}},
		"nested without end": {nested: parent, want: Facts{Data: v1alpha1.DataHeld, HasDataOutside: true}},
		"not loaded":         {err: ErrNotLoaded, want: Facts{Data: v1alpha1.DataHeld, HasDataOutside: true}},
		"unreadable":         {err: errors.New("etcd is down"), want: Facts{Data: v1alpha1.DataNone}, fails: true},
		"gone":               {want: Facts{Data: v1alpha1.DataNone}, isGone: true},
	} {
		stored := Stored(func(_ context.Context, key v1alpha1.InstanceKey, _ v1alpha1.ComposedResource) (v1alpha1.InstanceKey, *unstructured.Unstructured, error) {
			return key, c.nested, c.err
		})
		if got, err := stored.OfInstance(t.Context(), v1alpha1.InstanceKey{}, parent); got != c.want || (err != nil) != c.fails {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, c.want)
		}
		if got := stored.IsGone(t.Context(), v1alpha1.InstanceKey{}, v1alpha1.ComposedResource{Nested: true}); got != c.isGone {
			t.Errorf("%s: it counts as gone: %t", name, got)
		}
	}
}

func TestDeletingAnOutdatedInstanceKeepsDataAndProtectedChildren(t *testing.T) {
	for facts, want := range map[Facts]Decision{
		{Data: v1alpha1.DataNone}:                  {Verdict: Delete},
		{Data: v1alpha1.DataNone, Protected: true}: keep(v1alpha1.KeptProtected),
		{Data: v1alpha1.DataAssumed}:               keep(v1alpha1.KeptData),
		{Data: v1alpha1.DataHeld}:                  keep(v1alpha1.KeptData),
	} {
		facts.Cause, facts.Outdated = v1alpha1.CauseInstanceDeleted, true
		if got := Decide(facts); got != want {
			t.Errorf("%+v: %+v, want %+v", facts, got, want)
		}
	}
}
