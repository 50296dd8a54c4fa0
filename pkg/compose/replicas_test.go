package compose_test

import (
	"net/http"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// applyPaused applies as a replica that stands still at its first write to the provider's workspace, while another one works.
func (f *fixture) applyPaused(meanwhile func()) {
	f.Helper()
	var paused atomic.Bool
	f.providerProxy.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet && paused.CompareAndSwap(false, true) {
			meanwhile()
		}
		return false
	})
	if _, err := f.composer.Apply(f.Context(), f.request(), f.store); !apierrors.IsConflict(err) {
		f.Fatalf("the paused replica ends with %v, want Conflict", err)
	}
}

const switchable = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: server
    target: provider
    holdsData: true
    includeWhen: ["${schema.spec.size != 'none'}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: server, namespace: PROVIDER}
      data: {size: "${schema.spec.size}"}
`

// settle applies and prunes, as a pass does.
func (f *fixture) settle() {
	f.Helper()
	plan := f.apply().Plan
	if result, err := f.composer.Prune(f.Context(), f.request(), plan, f.store); err != nil || result.Err != nil {
		f.Fatalf("prune: %v, %+v", err, result)
	}
}

func TestAPausedReplicaWritesNoStaleValue(t *testing.T) {
	f := newFixture(t, switchable, map[string]any{"size": "1"})
	f.write()
	f.change(map[string]any{"size": "2"})
	f.applyPaused(func() {
		f.change(map[string]any{"size": "3"})
		f.write()
	})
	if size := f.child("server").Data["size"]; size != "3" {
		t.Errorf("the child has size %s, want 3", size)
	}
}

func TestAPausedReplicaLeavesNoChildOfADeletedInstance(t *testing.T) {
	f := newFixture(t, switchable, map[string]any{"size": "1"})
	f.admit()
	f.applyPaused(func() {
		next := withoutStatus(f.store.get())
		next.SetUID(instanceUID("next"))
		f.store.put(next)
	})
	f.nothingWritten()
}

func TestAPausedReplicaHandsAChildThatWasDroppedToTheNextPass(t *testing.T) {
	f := newFixture(t, switchable, map[string]any{"size": "1"})
	f.admit()
	f.applyPaused(func() {
		f.change(map[string]any{"size": "none"})
		f.settle()
	})
	f.settle()
	f.nothingWritten()
}
