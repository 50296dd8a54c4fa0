package reservation

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// asChild gives an object the name and the marks of an instance's child in an isolated namespace.
func asChild(object *unstructured.Unstructured, number int) *unstructured.Unstructured {
	consumer, name := fmt.Sprintf("%016d", number/100), fmt.Sprint("storefront-", number)
	object.SetName(name)
	object.SetNamespace("team-" + consumer + "-default")
	object.SetUID(types.UID(fmt.Sprintf("%036d", number)))
	object.SetLabels(map[string]string{v1alpha1.LabelConsumerCluster: consumer})
	v1alpha1.Annotate(object, v1alpha1.AnnotationInstance, "2x8kq0v1c7m3n5ab/webapps.platform.example.org|"+consumer+"|default/"+name)
	return object
}

func numberedIngress(number int) *unstructured.Unstructured {
	return asChild(ingressOf("", fmt.Sprintf("storefront-%d.apps.example.org", number)), number)
}

func TestTheNextOrderAmongManyNamesListsNothing(t *testing.T) {
	h := &laggingHost{t: t, indexes: newIndexes(maxIndexBytes)}
	for i := range 60_000 {
		h.writes = append(h.writes, numberedIngress(i))
	}
	h.order(t.Context())
	h.order(t.Context())
	h.expectLists(1)
	kept := h.indexes.get(watchKey{})
	for host, want := range map[string]int{"storefront-59999.apps.example.org": 1, "storefront-60000.apps.example.org": 0, "*.example.org": 60_000} {
		if got := len(kept.overlapping(hostName(host))); got != want {
			t.Errorf("%s has %d holders, want %d", host, got, want)
		}
	}
}

func TestTheSizeOfAnIndexIsNearItsHeap(t *testing.T) {
	const names = 15_000
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	managed := database(t, "", "forProvider: {region: eu-central-1}")
	for by, objectOf := range map[reading]func(int) *unstructured.Unstructured{
		{}: numberedIngress,
		{isManaged: true}: func(number int) *unstructured.Unstructured {
			object := asChild(managed.DeepCopy(), number)
			v1alpha1.Annotate(object, v1alpha1.AnnotationExternalName, strings.ToUpper(object.GetName()))
			return object
		},
	} {
		x := newIndex(by)
		for i := range names {
			x.put(objectOf(i))
		}
		with := live()
		estimated := x.size()
		measured := with - live()
		t.Logf("%+v: a name takes %d bytes, estimated %d", by, measured/names, estimated/names)
		if ratio := float64(estimated) / float64(measured); ratio < 0.8 || ratio > 1.5 {
			t.Errorf("%+v: the estimate is %.2f times the heap", by, ratio)
		}
	}
}

func TestAnIndexFindsWildcardsAndForgetsFormerNames(t *testing.T) {
	x := newIndex(reading{})
	x.put(ingressOf("one", "old.b.org"))
	x.put(ingressOf("one", "shop.a.org"))
	x.put(ingressOf("all", "*.a.org"))
	for host, want := range map[string]int{"shop.a.org": 2, "blog.a.org": 1, "*.org": 2, "old.b.org": 0, "*.b.org": 0} {
		if got := len(x.overlapping(hostName(host))); got != want {
			t.Errorf("%s has %d holders, want %d", host, got, want)
		}
	}
	x.replace(ingressOf("one", ""), nil)
	x.replace(ingressOf("all", ""), nil)
	if x.size() != 0 || len(x.byName)+len(x.byObject) != 0 {
		t.Errorf("%d bytes are left of %v", x.size(), x.byName)
	}
}
