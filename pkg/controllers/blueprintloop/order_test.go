package blueprintloop_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
	"go.opendefense.cloud/krop/pkg/registry"
)

// gated is a Reconciler whose reconciliations end one at a time.
type gated struct {
	calls
	gate chan struct{}
}

func (g gated) Reconcile(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) {
	g.calls <- key.Cluster.String() + "/" + key.Name
	select {
	case <-g.gate:
	case <-ctx.Done():
	}
	return true, nil
}

// stored makes a blueprint from "workspace/name state".
func stored(text string) blueprintloop.Stored {
	path, state, _ := strings.Cut(text, " ")
	workspace, name, _ := strings.Cut(path, "/")
	ready := map[string]any{"type": v1alpha1.ConditionReady, "status": "True", "observedGeneration": int64(1)}
	object := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"conditions": []any{ready}}}}
	object.SetGeneration(1)
	switch state {
	case "new":
		delete(object.Object, "status")
	case "failed":
		ready["status"] = "False"
	case "edited":
		object.SetGeneration(2)
	case "deleted":
		object.SetDeletionTimestamp(&metav1.Time{Time: time.Now()})
	}
	return blueprintloop.Stored{Key: v1alpha1.InstanceKey{Cluster: logicalcluster.Name(workspace), Name: name}, Object: object}
}

// reconciledAfter stores blueprints while all workers are busy, and returns the order in which they are reconciled.
func reconciledAfter(t *testing.T, events []string) (order []string) {
	reconciler := gated{make(calls, 100), make(chan struct{})}
	config := blueprintloop.Config{Queue: blueprintloop.NewQueue(&registry.Catalog{}), Reconciler: reconciler, Kinds: kindwatch.New(nil, nil)}
	err := blueprintloop.New(config).RunWith(t.Context(), func(handler informer.Handler[blueprintloop.Stored]) error {
		handler.Synced()
		for worker := range blueprintloop.Workers {
			handler.Put(stored(fmt.Sprint("busy/", worker)))
			<-reconciler.calls
		}
		for _, event := range events {
			handler.Put(stored(event))
		}
		for {
			reconciler.gate <- struct{}{}
			if synctest.Wait(); len(reconciler.calls) == 0 {
				return nil
			}
			order = append(order, <-reconciler.calls)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return order
}

func TestABacklogOfBlueprintsDoesNotDelayOthers(t *testing.T) {
	for name, c := range map[string]struct{ events, want string }{
		"workspaces take turns":      {"a/1, a/2, a/3, b/1, b/2, c/1", "a/1 b/1 c/1 a/2 b/2 a/3"},
		"a new one":                  {"a/1, b/1, a/2 new", "a/2 a/1 b/1"},
		"one that is not published":  {"a/1, b/1, c/1 failed", "c/1 a/1 b/1"},
		"an edit of one that waits":  {"a/1, a/2, a/3, a/2 edited", "a/2 a/1 a/3"},
		"a delete of one that waits": {"a/1, b/1, c/1, b/1 deleted", "b/1 a/1 c/1"},
		"many that fail":             {"a/1 failed, a/2 failed, a/3 failed, b/1 new, c/1, c/2", "a/1 c/1 b/1 c/2 a/2 a/3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := reconciledAfter(t, strings.Split(c.events, ", ")); !slices.Equal(got, strings.Fields(c.want)) {
					t.Errorf("reconciled %v, want %s", got, c.want)
				}
			})
		})
	}
}
