package plane

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAnotherClaimLabelAloneIsNoEvent(t *testing.T) {
	const claim = v1alpha1.LabelPrefixClaims + "other"
	type change = func(*metav1.PartialObjectMetadata)
	nothing := func(*metav1.PartialObjectMetadata) {}
	claimed := func(o *metav1.PartialObjectMetadata) { o.Labels[claim] = "x" }
	revoked := func(o *metav1.PartialObjectMetadata) { delete(o.Labels, claim) }
	written := func(ago time.Duration) change {
		at := metav1.NewTime(time.Now().Add(-ago))
		return func(o *metav1.PartialObjectMetadata) { o.ManagedFields[0].Time = &at }
	}
	for name, test := range map[string]struct {
		before  change
		changes []change
		events  int
	}{
		"a claim is accepted":              {nothing, []change{claimed}, 0},
		"a claim is revoked":               {claimed, []change{revoked}, 0},
		"something but metadata changes":   {nothing, nil, 1},
		"a write brings the label":         {nothing, []change{claimed, written(time.Minute)}, 1},
		"a second write within one second": {written(-time.Hour), []change{claimed}, 1},
		"there are no managed fields":      {func(o *metav1.PartialObjectMetadata) { o.ManagedFields = nil }, []change{claimed}, 1},
		"another label changes, too":       {nothing, []change{claimed, func(o *metav1.PartialObjectMetadata) { o.Labels["a"] = "c" }}, 1},
		"it is an instance":                {func(o *metav1.PartialObjectMetadata) { o.Finalizers = []string{v1alpha1.Finalizer} }, []change{claimed}, 1},
		"its deletion begins":              {nothing, []change{claimed, func(o *metav1.PartialObjectMetadata) { o.DeletionTimestamp = new(metav1.Now()) }}, 1},
		"it is another object":             {nothing, []change{claimed, func(o *metav1.PartialObjectMetadata) { o.UID = "2" }}, 1},
	} {
		object := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
			Name: "child", UID: "1", ResourceVersion: "1", Labels: map[string]string{"a": "b"}, ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "m"}},
		}}
		written(time.Hour)(object)
		test.before(object)
		events := map[watch.EventType]int{}
		store := newObjectStore(&subscriber{labels: markLabelsOf(nil), handle: func(event watch.EventType, _ metav1.Object) { events[event]++ }})
		store.Put(object.DeepCopy())
		object.ResourceVersion = "2"
		for _, change := range test.changes {
			change(object)
		}
		if store.Put(object); events[watch.Modified] != test.events {
			t.Errorf("%s: %d events, want %d", name, events[watch.Modified], test.events)
		}
	}
}
