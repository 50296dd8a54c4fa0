package gc

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAPassRemembersOnlyChildrenWithoutNews(t *testing.T) {
	of, key := planeResource{target: v1alpha1.TargetProvider, gvr: testGVR}, testKey("c", "a")
	at := func(name, version string) *unstructured.Unstructured { return child(name, name, version, "c", "1") }
	for name, test := range map[string]struct {
		before func(b *bed, fail *error)
		event  watch.EventType // of x
		want   string
	}{
		"a change":   {func(*bed, *error) {}, watch.Modified, "y z"},
		"a deletion": {func(*bed, *error) {}, watch.Deleted, ""},
		"a delayed change of another": {func(b *bed, _ *error) {
			b.enqueueAfter(key, changed(versionOf(at("y", "2"))), time.Minute)
		}, watch.Modified, "z"},
		"a delayed event of a child with a new UID": {func(b *bed, _ *error) {
			b.enqueueAfter(key, changed(version{"new", "2"}), time.Minute)
		}, watch.Modified, ""},
		"a write of another replica, whose event is late": {func(b *bed, _ *error) {
			b.stored.mutex.Lock()
			defer b.stored.mutex.Unlock()
			b.stored.objects[key].SetResourceVersion("1000")
		}, watch.Modified, ""},
		"changes for a long time": {func(b *bed, _ *error) {
			time.Sleep(rememberedFor * 2 / 3)
			b.sources.tell(of, watch.Modified, at("y", "2"))
			time.Sleep(rememberedFor * 2 / 3)
		}, watch.Modified, ""},
		"a resync": {func(b *bed, _ *error) { b.enqueue(key, resync) }, watch.Modified, ""},
		"a change whose pass has failed": {func(b *bed, fail *error) {
			*fail = errors.New("no answer")
			b.sources.tell(of, watch.Modified, at("y", "2"))
		}, watch.Modified, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, seen := newBed(), seenChildren{{Name: "x"}: at("x", "1"), {Name: "y"}: at("y", "1"), {Name: "z"}: at("z", "1")}
				var fail error
				remembered := []string{"no pass"}
				b.composer.apply = func(request compose.Request) (*compose.Result, error) {
					remembered = nil
					for _, object := range request.Remembered {
						remembered = append(remembered, object.GetName())
					}
					return &compose.Result{Instance: request.Instance, Plan: &engine.Plan{}, Seen: seen}, fail
				}
				b.stored.put(instance("c", "a", "1"))
				b.start(t, testProgram("v1", secretNode))
				time.Sleep(time.Second)
				b.Enqueue(key)
				synctest.Wait()

				test.before(b, &fail)
				synctest.Wait()
				remembered, fail = []string{"no pass"}, nil
				b.sources.tell(of, test.event, at("x", "2"))
				synctest.Wait()
				if got := strings.Join(slices.Sorted(slices.Values(remembered)), " "); got != test.want {
					t.Errorf("remembered: %q, want %q", got, test.want)
				}
			})
		})
	}
}
