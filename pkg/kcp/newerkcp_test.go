package kcp_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
)

var (
	borrowedSlices  = schema.GroupVersionResource{Group: "cache.kcp.io", Version: "v1alpha1", Resource: "clustercachedresourceendpointslices"}
	apiExportSlices = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha1", Resource: "apiexportendpointslices"}
	cachedResources = borrowedSlices.GroupVersion().WithResource("clustercachedresources")
	formerSlices    = borrowedSlices.GroupVersion().WithResource("cachedresourceendpointslices")
)

const formerKind, apiExportKind = "CachedResourceEndpointSlice", "APIExportEndpointSlice"

// refusal is a 403 for the writes of a resource whose body has a text.
type refusal struct{ resource, body, message string }

var (
	noRightsOnAPIExport = refusal{apiExportSlices.Resource, "", `User "krop" cannot patch resource "apiexportendpointslices"`}
	cachedByKcp         = refusal{cachedResources.Resource, "", "one with this GVR already exists"}
	otherScope          = refusal{"apiexports", "", `the kind has been served with scope "Cluster", and cannot change`}
)

// newerKcp adds to a kube-apiserver what no kcp that the test bed can build does.
type newerKcp struct {
	mu       sync.Mutex
	shards   int // none: they can't be listed
	refusals []refusal
	// onWrite is called before each write that is no dry run. It may be nil.
	onWrite func(path string, body []byte)
	// refused counts the refusals. It may be nil.
	refused *atomic.Int32
}

func (k *newerKcp) set(shards int, refusals ...refusal) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.shards, k.refusals = shards, refusals
}

func (k *newerKcp) answers(w http.ResponseWriter, r *http.Request) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	answer := func(code int, body any) bool {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		return json.NewEncoder(w).Encode(body) == nil
	}
	if strings.HasSuffix(r.URL.Path, "/shards") && k.shards > 0 && !r.URL.Query().Has("watch") {
		list := corev1alpha1.ShardList{Items: make([]corev1alpha1.Shard, k.shards)}
		for i := range list.Items {
			list.Items[i].Name, list.Items[i].Spec.BaseURL = fmt.Sprint("shard-", i), fmt.Sprintf("https://%s/shard-%d", r.Host, i)
		}
		return answer(http.StatusOK, list)
	}
	if r.Method != http.MethodPatch && r.Method != http.MethodPost {
		return false
	}
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	if k.onWrite != nil && !r.URL.Query().Has("dryRun") {
		k.onWrite(r.URL.Path, body)
	}
	for _, refused := range k.refusals {
		if strings.Contains(r.URL.Path+"/", "/"+refused.resource+"/") && bytes.Contains(body, []byte(refused.body)) {
			if k.refused != nil {
				k.refused.Add(1)
			}
			status := apierrors.NewForbidden(schema.GroupResource{Resource: refused.resource}, "", errors.New(refused.message)).Status()
			status.APIVersion, status.Kind = "v1", "Status"
			return answer(http.StatusForbidden, status)
		}
	}
	return false
}

type newerScene struct {
	*newerKcp
	user    *rest.Config
	objects dynamic.Interface
}

func TestPublishingAfterV032(t *testing.T) {
	t.Parallel()
	s := newerScene{newerKcp: &newerKcp{shards: 1}}
	s.user = startStrictWith(t, s.newerKcp)
	become(t, s.user, "v0.32", true)
	awaitDiscovery(t, s.user, "cachedresources")
	awaitDiscovery(t, s.user, "cachedresourceendpointslices")
	prepare(t, s.user)
	for _, plural := range []string{"upgrades", "movers", "waiters"} {
		publish(t, s.user, programOf(plural))
	}
	s.objects = become(t, s.user, "v0.33", false)
	awaitDiscovery(t, s.user, cachedResources.Resource)
	awaitDiscovery(t, s.user, borrowedSlices.Resource)
	eventually(t, "kcp has its kind for exports", func() (bool, string) {
		_, err := s.objects.Resource(apiExportSlices).List(t.Context(), metav1.ListOptions{})
		return err == nil, errorText(err)
	})

	t.Run("an upgrade", s.testUpgrade)
	t.Run("slices of others", s.testSlicesOfOthers)
	t.Run("a change-over has no gap", s.testChangeOver)
	t.Run("the guard of the routes", s.testGuard)
	t.Run("a second cached resource", s.testSecondCachedResource)
	t.Run("new rights", s.testNewRights)
	t.Run("scope", s.testScope)
}

// noRecords are those of a krop that has never run.
type noRecords struct{ addresses.Records }

func (noRecords) Get(context.Context, string) ([]byte, int64, error) { return nil, 0, nil }

func (s newerScene) faults(t *testing.T) string {
	t.Helper()
	report, err := s.client(t).CheckSlices(t.Context(), "provider1", v1alpha1.ExportKey{}, noRecords{})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%+v", report)
}

func (s newerScene) testUpgrade(t *testing.T) {
	program := programOf("upgrades")
	secret := wire.SecretIn(fmt.Sprint(get(t, s.objects, formerSlices, program.Export.Name)))
	s.set(2, noRightsOnAPIExport)
	if got := s.publish(t, program)[0].Storage.Virtual.Reference.Kind; got != formerKind {
		t.Errorf("before krop prepare, the export refers to a %s", got)
	}
	if said := s.faults(t); !strings.Contains(said, program.Export.Name) || !strings.Contains(said, "run krop prepare") {
		t.Errorf("the check says %s", said)
	}
	if _, _, err := s.client(t).Publish(t.Context(), programOf("news"), nil); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "run krop prepare") {
		t.Errorf("a new export gets %v, want the advice to run krop prepare", err)
	}

	s.set(2)
	if got := s.publish(t, program)[0].Storage.Virtual.Reference.Kind; got != apiExportKind || s.has(t, formerSlices, program.Export.Name) {
		t.Fatalf("the export refers to a %s, or its old slice is left", got)
	}
	status := fmt.Sprint(get(t, s.objects, apiExportSlices, sliceName(apiExportKind, program)).Object["status"])
	if !strings.Contains(status, "matchAll:true") || !strings.Contains(status, "name:shard-1") || secret == wire.NoSecret || wire.SecretIn(status) != secret {
		t.Errorf("the slice has %s, and had the secret %q", status, secret)
	}
	if said := s.faults(t); strings.Contains(said, program.Export.Name) {
		t.Errorf("the check says %s", said)
	}
}

func sliceName(kind string, program *engine.Program) string {
	if kind == apiExportKind {
		return program.Export.Name + ".krop-route"
	}
	return program.Export.Name
}

func (s newerScene) testScope(t *testing.T) {
	s.set(1, otherScope)
	_, _, err := s.client(t).Publish(t.Context(), programOf("scopes"), nil)
	if !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "spec.schema.scope") || strings.Contains(err.Error(), "krop prepare") {
		t.Errorf("got %v, want a conflict with the way out", err)
	}
}

func programOf(plural string) *engine.Program {
	return &engine.Program{
		Blueprint: plural, SpecHash: "0123456789abcdef", CRD: definition(plural, "Widget", "integer"),
		Export: v1alpha1.ExportKey{Cluster: "provider1", Name: plural + ".demo.example.org"},
	}
}

func (s newerScene) client(t *testing.T) *kcp.Client {
	t.Helper()
	client, err := kcp.New(kcp.Config{REST: s.user, ExternalURL: "https://krop.example.org"})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// publish returns the entries of the export.
func (s newerScene) publish(t *testing.T, program *engine.Program) []apisv1alpha2.ResourceSchema {
	t.Helper()
	client := s.client(t)
	err := client.Check(t.Context(), program)
	if err == nil {
		_, _, err = client.Publish(t.Context(), program, nil)
	}
	var export apisv1alpha2.APIExport
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(get(t, s.objects, exportResource, program.Export.Name).Object, &export)
	}
	if err != nil {
		t.Fatal(err)
	}
	return export.Spec.Resources
}

func (s newerScene) has(t *testing.T, resource schema.GroupVersionResource, name string) bool {
	t.Helper()
	_, err := s.objects.Resource(resource).Get(t.Context(), name, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		t.Fatal(err)
	}
	return err == nil
}
