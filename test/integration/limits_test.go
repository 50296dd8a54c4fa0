package integration

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var resourceQuotas = schema.GroupVersionResource{Version: "v1", Resource: "resourcequotas"}

// triesVolume creates a volume, or only dry-runs that.
func (a actor) triesVolume(name string, dryRun ...string) error {
	_, err := a.in(volumes).Create(a.t.Context(), volume(name, ""), metav1.CreateOptions{DryRun: dryRun})
	return err
}

func wantForbidden(t *testing.T, err error, text string) {
	t.Helper()
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), text) {
		t.Errorf("the answer is %v, want 403 with %q", err, text)
	}
}

func TestABlueprintLimitsWhatAConsumerMayHave(t *testing.T) {
	t.Parallel()
	provider, consumer := newVolumes(t, "limited")
	limit := func(limits string) {
		t.Helper()
		provider.kubectl("patch", "rgd", "volumes", "--type=merge", "-p", `{"spec":{"limits":`+limits+`}}`)
	}
	limit(`{"instances":3}`)
	var group sync.WaitGroup
	var made atomic.Int32
	for i := range 8 {
		group.Go(func() {
			switch err := consumer.triesVolume(fmt.Sprintf("v%d", i)); {
			case err == nil:
				made.Add(1)
			case !apierrors.IsForbidden(err):
				t.Error(err)
			}
		})
	}
	group.Wait()
	if made.Load() != 3 {
		t.Errorf("%d instances were created at the same time, want 3", made.Load())
	}
	for _, dryRun := range [][]string{nil, {metav1.DryRunAll}} {
		wantForbidden(t, consumer.triesVolume("more", dryRun...), "exceeded limits of the provider, requested: instances=1, used: instances=3, limited: instances=3")
	}
	limit(`{"instances":null,"children":{"provider":3}}`)
	wantForbidden(t, consumer.triesVolume("more"), "requested: children.provider=1, used: children.provider=3, limited: children.provider=3")
	if revision, _, _ := unstructured.NestedInt64(provider.blueprint("volumes").Object, "status", "revision"); revision != 1 {
		t.Errorf("limits have made revision %d", revision)
	}
	limit(`null`)
	must(t, consumer.triesVolume("more"))

	provider.kubectl("label", "rgd", "volumes", "counted=now") // otherwise krop counts now and then
	eventually(t, "the blueprint counts its instances", func() error {
		status := provider.blueprint("volumes").Object["status"].(map[string]any)
		if status["instances"] != int64(4) || status["consumers"] != int64(1) {
			return fmt.Errorf("%v instances of %v consumers, want 4 of 1", status["instances"], status["consumers"])
		}
		return nil
	})
	table := provider.kubectl("krop", "consumers", "rgd/volumes")
	wantTexts(t, table, "WORKSPACE", consumer.cluster(), "4", "ACTIVE", "v1alpha1")
}

func TestAResourceQuotaCountsInstances(t *testing.T) {
	t.Parallel()
	_, consumer := newVolumes(t, "quotas")
	quota := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ResourceQuota", "metadata": map[string]any{"name": "few"},
		"spec": map[string]any{"hard": map[string]any{"count/volumes.test.example.org": "1"}},
	}}
	_, err := consumer.in(resourceQuotas).Create(t.Context(), quota, metav1.CreateOptions{})
	must(t, err)
	must(t, consumer.triesVolume("one"))
	eventually(t, "the quota is used up", func() error {
		if err := consumer.triesVolume("two", metav1.DryRunAll); !apierrors.IsForbidden(err) {
			return fmt.Errorf("the answer is %v, want 403", err)
		}
		return nil
	})
	wantForbidden(t, consumer.triesVolume("two"), "exceeded quota: few, requested: count/volumes.test.example.org=1, used: count/volumes.test.example.org=1, limited: count/volumes.test.example.org=1")
	t.Logf("kcp says of the quota: %v", consumer.get(resourceQuotas, "few").Object["status"])
}
