package gc

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAfterAListOnlyInstancesWithAMissingChildGetAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed()
		b.config.Resync = 1000 * time.Hour
		row := func(resource, name string) v1alpha1.ComposedResource {
			return v1alpha1.ComposedResource{ID: name, Target: v1alpha1.TargetConsumer, APIVersion: "v1", Resource: resource, Namespace: "default", Name: name}
		}
		for _, consumer := range []string{"whole", "partial"} { // their children have the same names
			b.stored.put(instance(consumer, consumer, consumer, row("secrets", "a"), row("secrets", "b"), row("configmaps", "c")))
		}
		b.start(t, testProgram("v1"))
		time.Sleep(time.Second)

		secrets := planeResource{target: v1alpha1.TargetConsumer, gvr: testGVR}
		tell := func(event watch.EventType, consumer, name string) {
			object := child(name, consumer+name, "100", consumer, consumer)
			object.SetAnnotations(map[string]string{v1alpha1.AnnotationCluster: consumer})
			b.sources.tell(secrets, event, object)
			time.Sleep(time.Minute)
		}
		expectAfterList := func(want map[string]int) {
			t.Helper()
			time.AfterFunc(time.Second, func() { b.sources.tell(secrets, watch.Bookmark, nil) })
			if got := b.passesIn(time.Minute); !maps.Equal(got, want) {
				t.Errorf("passes: %v, want %v", got, want)
			}
		}
		tell(watch.Added, "whole", "a")
		tell(watch.Added, "whole", "b")
		tell(watch.Added, "partial", "a")
		expectAfterList(map[string]int{"partial": 1})

		tell(watch.Added, "partial", "b")
		expectAfterList(nil)

		tell(watch.Deleted, "partial", "a") // its successor comes and goes while the watch is interrupted
		expectAfterList(map[string]int{"partial": 1})
	})
}
