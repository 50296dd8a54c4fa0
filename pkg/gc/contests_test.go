package gc_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/test/poll"
)

const contestedNode = `
  - id: server
    target: provider
    template: {apiVersion: infra.example.org/v1, kind: Server, metadata: {name: server, namespace: NAMESPACE}}
  - id: config
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-config"}
      data: {owner: krop}
`

// volley is how many changes answer a revert. Without an end, it would be luck whether krop gets a write in between: that needs the
// resourceVersion that it has read.
const volley = 20

// fight changes a ConfigMap as fast as it can after each revert, until stop is called, which returns the number of changes.
func (w *world) fight(row v1alpha1.ComposedResource) (reverts *atomic.Int64, stop func() (changes int)) {
	w.t.Helper()
	ctx, cancel := context.WithCancel(w.t.Context())
	objects := w.admin.Resource(configMaps).Namespace(row.Namespace)
	events := must(objects.Watch(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("metadata.name", row.Name).String()}))(w.t)
	var running sync.WaitGroup
	changes, reverts := 0, new(atomic.Int64)
	reverted := make(chan struct{}, 1)
	reverted <- struct{}{}
	running.Go(func() {
		for range reverted {
			for i := 0; i < volley && ctx.Err() == nil; i++ {
				patch := fmt.Appendf(nil, `{"data":{"owner":"intruder %d"}}`, changes)
				// A canceled patch could be stored after stop has returned.
				if _, err := objects.Patch(w.t.Context(), row.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "intruder"}); err == nil {
					changes++
				}
			}
		}
	})
	running.Go(func() {
		defer close(reverted)
		last := "krop"
		for event := range events.ResultChan() {
			object, _ := event.Object.(*unstructured.Unstructured)
			owner := ownerIn(object)
			if owner == "krop" && last != "krop" {
				reverts.Add(1)
				select {
				case reverted <- struct{}{}:
				default:
				}
			}
			last = owner
		}
	})
	return reverts, func() int {
		cancel()
		running.Wait()
		return changes
	}
}

func ownerIn(config *unstructured.Unstructured) string {
	if config == nil {
		return ""
	}
	owner, _, _ := unstructured.NestedString(config.Object, "data", "owner")
	return owner
}

func processorTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// TestContestedFieldsAreRevertedLessAndLessOften has another client change a field again as soon as krop has reverted it.
func TestContestedFieldsAreRevertedLessAndLessOften(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(contestedNode))
	w.controller(gc.InstanceConfig{})
	created := w.create("db", map[string]any{})
	child, row := w.child("db", "config")

	began, used := time.Now(), processorTime()
	reverts, stop := w.fight(row)
	time.Sleep(6 * time.Second) // the war has to last
	poll.Within(2*time.Minute).Holds(t, "krop keeps reverting, with growing pauses", func() bool {
		return reverts.Load() >= 5 && w.composer.RevertPause(created.GetUID(), child.GetUID()) >= 4*time.Second
	})
	changes := stop()
	lasted := time.Since(began)
	t.Logf("%d changes and %d reverts in %s, with %s of CPU", changes, reverts.Load(), lasted, processorTime()-used)
	// Three at once, two by passes that were due anyway, and then one after each pause of 1, 2, 4, ... seconds. A slow machine makes fewer.
	if most := 5 + int64(math.Log2(lasted.Seconds()+1)); reverts.Load() > most {
		t.Errorf("%d reverts in %s, want at most %d", reverts.Load(), lasted, most)
	}
	poll.Within(40*time.Second).Holds(t, "krop has the last word", func() bool { return ownerIn(w.object(row)) == "krop" })
	eventually(t, "it is ready, and Synced names the other manager", func() bool { // the status is written after the child
		instance := w.get("db")
		return condition(instance, "Ready") == "True" && condition(instance, "Synced") == "False" && strings.Contains(conditionMessage(instance, "Synced"), `"intruder"`)
	})

	// A child that is created again has no history.
	if err := w.admin.Resource(configMaps).Namespace(row.Namespace).Delete(t.Context(), row.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the child is created again", func() bool { return w.object(row) != nil })
	eventually(t, "the condition is True again", func() bool { return condition(w.get("db"), "Synced") == "True" })
	if pause := w.composer.RevertPause(created.GetUID(), w.object(row).GetUID()); pause != 0 {
		t.Errorf("the new child has to wait for %s", pause)
	}
}

func conditionMessage(instance *unstructured.Unstructured, conditionType string) string {
	conditions, _, _ := unstructured.NestedSlice(instance.Object, "status", "conditions")
	for _, condition := range conditions {
		if fields, _ := condition.(map[string]any); fields["type"] == conditionType {
			return fmt.Sprint(fields["message"])
		}
	}
	return ""
}
