package plane

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"
	"unsafe"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

const pageOfChildren = `{"metadata": {"resourceVersion": "7"}, "items": [
	{"metadata": {"name": "a", "labels": {"tier": "gold", "app": "first"}, "annotations": {"note": "equal"},
		"ownerReferences": [{"kind": "Cache", "name": "first", "uid": "1"}],
		"managedFields": [{"manager": "one", "fieldsV1": {"f:data": {}}}, {"manager": "without fields"}]}},
	{"metadata": {"name": "b", "labels": {"tier": "gold", "app": "second"}, "annotations": {"note": "equal"},
		"ownerReferences": [{"kind": "Cache", "name": "second", "uid": "2"}],
		"managedFields": [{"manager": "two", "fieldsV1": {"f:data": {}}}, {"manager": "one", "fieldsV1": {"f:spec": {}}}]}},
	{"metadata": {"name": "bare"}}
]}`

func TestListedObjectsShareTheirEqualPartsAndStayTheSame(t *testing.T) {
	page := &metav1.PartialObjectMetadataList{}
	if err := json.Unmarshal([]byte(pageOfChildren), page); err != nil {
		t.Fatal(err)
	}
	want := page.DeepCopy().Items
	source := &cache.ListWatch{
		ListWithContextFunc:  func(context.Context, metav1.ListOptions) (runtime.Object, error) { return page, nil },
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil },
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var got []metav1.PartialObjectMetadata
	Reflect(ctx, "children", source, newObjectStore(&subscriber{labels: markLabelsOf(nil), handle: func(_ watch.EventType, object metav1.Object) {
		if child, ok := object.(*metav1.PartialObjectMetadata); ok {
			got = append(got, *child)
		} else {
			stop() // the list has ended
		}
	}}))

	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
	a, b := got[0], got[1]
	if a.ManagedFields[0].FieldsV1 != b.ManagedFields[0].FieldsV1 {
		t.Error("equal managed fields are kept twice")
	}
	for _, pair := range [][2]string{{a.Labels["tier"], b.Labels["tier"]}, {a.Annotations["note"], b.Annotations["note"]}} {
		if unsafe.StringData(pair[0]) != unsafe.StringData(pair[1]) {
			t.Errorf("%q is kept twice", pair[0])
		}
	}
}
