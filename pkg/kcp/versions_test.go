package kcp_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha1 "github.com/kcp-dev/sdk/apis/apis/v1alpha1"
	"github.com/kcp-dev/sdk/apis/apis/v1alpha2/permissionclaims"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"
	clientdiscovery "k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

var exportResource = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apiexports"}

// TestEachVersionOfKcpIsWrittenOnlyWhatItKnows prepares a workspace and publishes a blueprint, on a server with the kinds of kcp v0.32, and
// again after an upgrade to those of v0.33. The server rejects fields that it doesn't know.
func TestEachVersionOfKcpIsWrittenOnlyWhatItKnows(t *testing.T) {
	t.Parallel()
	user := startStrict(t)
	for _, version := range []struct {
		name, cached string
		hashed       bool // virtual storage has an identity
	}{{"v0.32", "cachedresource", true}, {"v0.33", "clustercachedresource", false}} {
		t.Run(version.name, func(t *testing.T) {
			objects := become(t, user, version.name, version.hashed)
			sliceResource := schema.GroupVersionResource{Group: "cache.kcp.io", Version: "v1alpha1", Resource: version.cached + "endpointslices"}
			awaitDiscovery(t, user, version.cached+"s")
			awaitDiscovery(t, user, sliceResource.Resource)
			suffix := ""
			if !version.hashed {
				sliceResource, suffix = apiExportSlices, ".krop-route"
			}
			prepare(t, user)
			program := &engine.Program{
				Blueprint: "widgets", SpecHash: "0123456789abcdef", CRD: definition("widgets", "Widget", "integer"),
				Export: v1alpha1.ExportKey{Cluster: "provider1", Name: "widgets.demo.example.org"},
			}
			publish(t, user, program)
			export, slice := get(t, objects, exportResource, program.Export.Name), get(t, objects, sliceResource, program.Export.Name+suffix)
			resources, _, _ := unstructured.NestedSlice(export.Object, "spec", "resources")
			if _, hashed, _ := unstructured.NestedString(resources[0].(map[string]any), "storage", "virtual", "identityHash"); hashed != version.hashed {
				t.Errorf("the storage's identityHash is there: %t, want %t", hashed, version.hashed)
			}
			endpoints, _, _ := unstructured.NestedSlice(slice.Object, "status", "endpoints")
			if all, _, _ := unstructured.NestedBool(endpoints[0].(map[string]any), "shards", "matchAll"); all == version.hashed {
				t.Errorf("only v0.33 says that the address is for all shards: %v", endpoints)
			}
			if kind, _, _ := unstructured.NestedString(resources[0].(map[string]any), "storage", "virtual", "reference", "kind"); kind != slice.GetKind() {
				t.Errorf("the export refers to a %s, want a %s", kind, slice.GetKind())
			}
			publish(t, user, program)
			if again := get(t, objects, exportResource, program.Export.Name); again.GetResourceVersion() != export.GetResourceVersion() {
				t.Error("publishing again has written the export")
			}
			expectSchemasOnlyForChanges(t, user, objects, program)
		})
	}
}

// expectSchemasOnlyForChanges edits a published program.
func expectSchemasOnlyForChanges(t *testing.T, user *rest.Config, objects dynamic.Interface, program *engine.Program) {
	t.Helper()
	schemas := objects.Resource(schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha1", Resource: "apiresourceschemas"})
	for _, edit := range []struct {
		name   string
		labels map[string]string
		isNew  bool
	}{{"template", nil, false}, {"label", map[string]string{"team": "a"}, true}, {"no-label", nil, true}} {
		before := get(t, objects, exportResource, program.Export.Name).GetResourceVersion()
		program.SpecHash, program.CRD.Labels = edit.name+before, edit.labels
		publish(t, user, program)
		_, err := schemas.Get(t.Context(), "v"+program.SpecHash+"."+program.Export.Name, metav1.GetOptions{})
		isWritten := get(t, objects, exportResource, program.Export.Name).GetResourceVersion() != before
		if isWritten != edit.isNew || (err == nil) != edit.isNew {
			t.Errorf("%s: the export is written: %t; reading a new schema: %v", edit.name, isWritten, err)
		}
	}
}

// startStrict starts a server that rejects unknown fields, and returns its administrator.
func startStrict(t *testing.T) *rest.Config {
	t.Helper()
	return startStrictWith(t, &newerKcp{shards: 1})
}

func startStrictWith(t *testing.T, behaviour *newerKcp) *rest.Config {
	t.Helper()
	server, err := planetest.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	workspaces := planetest.NewWorkspaces(t, server.Admin)
	workspaces.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		return behaviour.answers(w, r) || rejectUnknownFields(w, r)
	})
	return workspaces.User(server.Admin)
}

// rejectUnknownFields asks the server to do so in every write.
func rejectUnknownFields(_ http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodGet && r.Method != http.MethodDelete {
		query := r.URL.Query()
		query.Set("fieldValidation", metav1.FieldValidationStrict)
		r.URL.RawQuery = query.Encode()
	}
	return false
}

// become gives the server the kinds of a version, and waits until it takes an export as that version does.
func become(t *testing.T, user *rest.Config, version string, hashed bool) dynamic.Interface {
	t.Helper()
	objects, err := dynamic.NewForConfig(user)
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile("testdata/kcp-" + version + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	definitions := schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), len(data))
	for {
		object := &unstructured.Unstructured{}
		err := decoder.Decode(object)
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			_, err = objects.Resource(definitions).Apply(t.Context(), object.GetName(), object, metav1.ApplyOptions{FieldManager: "kcp", Force: true})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the kinds are those of kcp "+version, func() (bool, string) {
		with, without := tryExport(t, objects, map[string]any{"identityHash": "x"}), tryExport(t, objects, map[string]any{})
		return (with == nil) == hashed && (without == nil) == !hashed, errorText(errors.Join(with, without))
	})
	return objects
}

// awaitDiscovery waits until kcp says that it has a kind of its cache API.
func awaitDiscovery(t *testing.T, user *rest.Config, resource string) {
	t.Helper()
	client, err := clientdiscovery.NewDiscoveryClientForConfig(user)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, resource+" are discovered", func() (bool, string) {
		served, err := client.ServerResourcesForGroupVersion("cache.kcp.io/v1alpha1")
		return err == nil && slices.ContainsFunc(served.APIResources, func(found metav1.APIResource) bool { return found.Name == resource }), errorText(err)
	})
}

// tryExport says whether the server would take an export with this virtual storage.
func tryExport(t *testing.T, objects dynamic.Interface, storage map[string]any) error {
	t.Helper()
	storage["reference"] = map[string]any{"kind": "Any", "name": "any"}
	export := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apis.kcp.io/v1alpha2", "kind": "APIExport", "metadata": map[string]any{"name": "tried"},
		"spec": map[string]any{"resources": []any{map[string]any{
			"group": "example.org", "name": "any", "schema": "any", "storage": map[string]any{"virtual": storage},
		}}},
	}}
	_, err := objects.Resource(exportResource).Create(t.Context(), export, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	return err
}

// prepare prepares the provider's workspace.
func prepare(t *testing.T, user *rest.Config) {
	t.Helper()
	config := kcp.SetupConfig{REST: rest.CopyConfig(user), KropUser: "krop"}
	config.REST.Host += "/clusters/root:provider"
	eventually(t, "the workspace is prepared", func() (bool, string) { // new kinds may be unknown for a moment
		err := kcp.Prepare(t.Context(), config)
		if err != nil && !apierrors.IsNotFound(err) {
			t.Fatal(err)
		}
		return err == nil, errorText(err)
	})
}

func publish(t *testing.T, user *rest.Config, program *engine.Program) {
	t.Helper()
	client, err := kcp.New(kcp.Config{REST: user, ExternalURL: "https://krop.example.org"})
	if err != nil {
		t.Fatal(err)
	}
	if err := client.Check(t.Context(), program); err != nil {
		t.Errorf("a dry run fails: %v", err)
	}
	if _, _, err := client.Publish(t.Context(), program, nil); err != nil {
		t.Fatal(err)
	}
}

func get(t *testing.T, objects dynamic.Interface, resource schema.GroupVersionResource, name string) *unstructured.Unstructured {
	t.Helper()
	found, err := objects.Resource(resource).Get(t.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestNothingGoesWithABindingThatWaitsForItsSuccessor is about a policy of kcp v0.33.
func TestNothingGoesWithABindingThatWaitsForItsSuccessor(t *testing.T) {
	t.Parallel()
	user := startStrict(t)
	objects := become(t, user, "v0.33", false)
	client, err := kcp.New(kcp.Config{REST: user})
	if err != nil {
		t.Fatal(err)
	}
	bindings := kcp.NewBindings(client)
	t.Cleanup(bindings.Close)
	export := v1alpha1.ExportKey{Cluster: "provider1", Name: "widgets.demo.example.org"}
	if err := bindings.Track(export); err != nil {
		t.Fatal(err)
	}
	owners := func() (string, error) {
		found, err := bindings.Owners(t.Context(), export, "consumer1")
		names := ""
		for _, owner := range found {
			names += owner.Name + " "
		}
		return names, err
	}
	existing := objects.Resource(kcp.Bound())
	bind(t, existing, export, "old")
	ownsNothing := func() (bool, string) {
		names, err := owners()
		return names == "" && err == nil, names + errorText(err)
	}
	setPolicy := func(name, policy string) {
		patch := []byte(`{"spec": {"deletionPolicy": "` + policy + `"}}`)
		if _, err := existing.Patch(t.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the binding owns nothing", ownsNothing)
	bind(t, existing, export, "successor")
	setPolicy("successor", "Delete")
	setPolicy("old", "Delete")
	eventually(t, "without the policy both own", func() (bool, string) {
		names, err := owners()
		return names == "old successor ", names + errorText(err)
	})
	setPolicy("old", "WaitForSuccessor")
	eventually(t, "a successor is not the only owner", ownsNothing)
	if err := existing.Delete(t.Context(), "old", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := existing.Delete(t.Context(), "successor", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	setPolicy("old", "Delete")
	eventually(t, "without the policy there is nobody to own anything", func() (bool, string) {
		names, err := owners()
		return errors.Is(err, plane.ErrNotReachable), names + errorText(err)
	})
}

// bind makes a binding as kcp would show it, which a finalizer holds and which waits for a successor.
func bind(t *testing.T, bindings dynamic.ResourceInterface, export v1alpha1.ExportKey, name string) {
	t.Helper()
	binding := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": kcp.Bound().GroupVersion().String(), "kind": "APIBinding",
		"metadata": map[string]any{
			"name": name, "finalizers": []any{"apis.kcp.io/held"}, "annotations": map[string]any{logicalcluster.AnnotationKey: "consumer1"},
			"labels": map[string]any{apisv1alpha1.InternalAPIBindingExportLabelKey: permissionclaims.ToAPIBindingExportLabelValue(export.Cluster, export.Name)},
		},
		"spec": map[string]any{"deletionPolicy": "WaitForSuccessor"},
	}}
	if _, err := bindings.Create(t.Context(), binding, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}
