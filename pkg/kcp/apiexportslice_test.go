package kcp_test

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// createSlice creates one as somebody else than krop would.
func (s newerScene) createSlice(t *testing.T, resource schema.GroupVersionResource, kind, name string) *unstructured.Unstructured {
	t.Helper()
	slice := &unstructured.Unstructured{}
	slice.SetGroupVersionKind(resource.GroupVersion().WithKind(kind))
	slice.SetName(name)
	created, err := s.objects.Resource(resource).Create(t.Context(), slice, metav1.CreateOptions{FieldManager: "somebody"})
	if err != nil {
		t.Fatal(err)
	}
	return created
}

func (s newerScene) testSlicesOfOthers(t *testing.T) {
	s.set(2)
	taken, client := programOf("takens"), s.client(t)
	theirs := s.createSlice(t, apiExportSlices, apiExportKind, sliceName(apiExportKind, taken))
	if _, _, err := client.Publish(t.Context(), taken, nil); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), theirs.GetName()) {
		t.Errorf("got %v, want a conflict that names the slice", err)
	}
	if err := client.Unpublish(t.Context(), taken.Export, taken.Blueprint); err != nil {
		t.Fatal(err)
	}
	if get(t, s.objects, apiExportSlices, theirs.GetName()).GetResourceVersion() != theirs.GetResourceVersion() {
		t.Error("krop has changed somebody else's slice")
	}

	program := programOf("besides")
	ofKcp := s.createSlice(t, apiExportSlices, apiExportKind, program.Export.Name)
	s.publish(t, program)
	route := sliceName(apiExportKind, program)
	_, err := s.objects.Resource(apiExportSlices).Patch(t.Context(), route, types.MergePatchType, []byte(`{"metadata":{"labels":null}}`), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s.publish(t, program) // its own slice stays krop's without the label
	if err := s.client(t).Unpublish(t.Context(), program.Export, program.Blueprint); err != nil {
		t.Fatal(err)
	}
	if s.has(t, apiExportSlices, route) {
		t.Error("the withdrawal has left krop's slice")
	}
	if get(t, s.objects, apiExportSlices, ofKcp.GetName()).GetResourceVersion() != ofKcp.GetResourceVersion() {
		t.Error("krop has changed the slice that kcp makes for each export")
	}
}

// Requests fail while an export refers to a slice without an address.
func (s newerScene) testChangeOver(t *testing.T) {
	program := programOf("movers")
	var writes []string
	s.observe(func(to string, body []byte) {
		if bytes.Contains(body, []byte(`"endpoints"`)) || path.Base(path.Dir(to)) == exportResource.Resource {
			writes = append(writes, path.Base(to))
		}
	})
	s.set(2)
	err := s.client(t).EnsureRoute(t.Context(), program)
	s.observe(nil)
	if want := []string{"status", program.Export.Name}; err != nil || !slices.Equal(writes, want) {
		t.Errorf("krop has written %q, %v; want %q", writes, err, want)
	}
}

// kcp creates a cached resource of its own when it sees the export, and purges all of the workspace's slices when that goes.
func (s newerScene) testGuard(t *testing.T) {
	program := programOf("guardeds")
	if err := s.objects.Resource(cachedResources).Delete(t.Context(), "krop-routes", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	s.set(1, cachedByKcp)
	if _, _, err := s.client(t).Publish(t.Context(), program, nil); err == nil || !strings.Contains(err.Error(), "run krop prepare") {
		t.Errorf("beside a cached resource of kcp's, a new export gets %v", err)
	}
	s.publish(t, programOf("movers")) // one that exists has nothing to lose
	s.set(1)
	var writes []string
	s.observe(func(to string, _ []byte) {
		if name := path.Base(to); name == "krop-routes" || name == exportResource.Resource {
			writes = append(writes, name)
		}
	})
	s.publish(t, program)
	s.observe(nil)
	if want := []string{"krop-routes", exportResource.Resource}; !slices.Equal(writes, want) {
		t.Errorf("krop has written %q, want %q", writes, want)
	}
	if err := s.client(t).Unpublish(t.Context(), program.Export, program.Blueprint); err != nil {
		t.Fatal(err)
	}
	guard := get(t, s.objects, cachedResources, "krop-routes")
	if spec := fmt.Sprint(guard.Object["spec"]); spec != "map[group:apis.kcp.io resource:apiexportendpointslices version:v1alpha1]" || len(guard.GetOwnerReferences()) > 0 {
		t.Errorf("the guard is %v", guard)
	}

	// A newer kcp removes from its cache what the guard does not select.
	guard.Object["spec"].(map[string]any)["labelSelector"] = map[string]any{"matchLabels": map[string]any{"no-slice": "true"}}
	guard.SetManagedFields(nil)
	if _, err := s.objects.Resource(cachedResources).Apply(t.Context(), guard.GetName(), guard, metav1.ApplyOptions{FieldManager: "krop"}); err != nil {
		t.Fatal(err)
	}
	s.publish(t, programOf("movers"))
	if spec := fmt.Sprint(get(t, s.objects, cachedResources, "krop-routes").Object["spec"]); strings.Contains(spec, "no-slice") {
		t.Errorf("the guard of an earlier release has %s", spec)
	}
}

// No controller removes kcp's finalizer here. kcp's own may never do that either.
func (s newerScene) testSecondCachedResource(t *testing.T) {
	stopped := map[string]any{"identityHash": "any", "phase": "Deleting", "conditions": []any{map[string]any{"type": "ResourceValid", "status": "True"}}}
	for _, status := range []map[string]any{{}, stopped} {
		objects, err := manifests.Objects(manifests.RouteGuard)
		if err == nil {
			objects[0].SetName("apiexport-of-kcp")
			objects[0].SetFinalizers([]string{"cache.kcp.io/clustercachedresource"})
			objects[0].SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "apis.kcp.io/v1alpha2", Kind: "APIExport", Name: "any", UID: "any"}})
			objects[0], err = s.objects.Resource(cachedResources).Create(t.Context(), objects[0], metav1.CreateOptions{})
		}
		if err == nil {
			objects[0].Object["status"] = status
			_, err = s.objects.Resource(cachedResources).UpdateStatus(t.Context(), objects[0], metav1.UpdateOptions{})
		}
		if err != nil {
			t.Fatal(err)
		}
		if said := s.faults(t); !strings.Contains(said, "apiexport-of-kcp") || !strings.Contains(said, "run krop prepare") {
			t.Errorf("the check says %s", said)
		}
		prepare(t, s.user)
		if said := s.faults(t); strings.Contains(said, "apiexport-of-kcp") || !s.has(t, cachedResources, "krop-routes") {
			t.Errorf("after krop prepare, the check says %s", said)
		}
	}
}

func (k *newerKcp) observe(onWrite func(path string, body []byte)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.onWrite = onWrite
}

// A running krop has to notice the provider's new rights, and then a slice that is deleted.
func (s newerScene) testNewRights(t *testing.T) {
	program := programOf("waiters")
	var tries atomic.Int32
	s.countRefusals(&tries)
	s.set(2, noRightsOnAPIExport)
	client := s.client(t)
	bindings := kcp.NewBindings(client)
	t.Cleanup(bindings.Close)
	var isChanged atomic.Bool
	bindings.Subscribe(func(event kcp.Event) {
		if event.Type == kcp.ExportChanged {
			isChanged.Store(true)
		}
	})
	if err := bindings.Track(program.Export); err != nil {
		t.Fatal(err)
	}
	eventually(t, "krop tries its rights", func() (bool, string) {
		return tries.Load() > 0, errorText(client.CheckShards(t.Context()))
	})
	s.countRefusals(nil)
	hasRoute := func() (bool, string) {
		var err error
		if isChanged.Swap(false) {
			err = client.EnsureRoute(t.Context(), program)
		}
		return s.has(t, apiExportSlices, sliceName(apiExportKind, program)), errorText(err)
	}
	isChanged.Store(false)
	s.set(2)
	eventually(t, "the export changes over", hasRoute)
	if err := s.objects.Resource(apiExportSlices).Delete(t.Context(), sliceName(apiExportKind, program), metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the deleted slice is back", hasRoute)
}

func (k *newerKcp) countRefusals(counter *atomic.Int32) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.refused = counter
}
