package apiserver

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/request"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/watchcache"
)

const notesDefinition = `
metadata: {name: notes.example.org}
spec:
  group: example.org
  scope: Cluster
  names: {plural: notes, kind: Note}
  versions:
  - name: v2
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns: [{name: Title, type: string, jsonPath: .spec.title, description: "a\nrows: []\n,\"rows\":[]"}]
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}
  - name: v1
    served: true
    subresources: {status: {}}
    additionalPrinterColumns: [{name: Old, type: string, jsonPath: .spec.old}]
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {text: {type: string}, old: {type: string, default: x}}}}}}
`

const noteBytes = 30_000

func readingIn(ctx context.Context, fair *fairness, cluster logicalcluster.Name) context.Context {
	ctx = context.WithValue(withListSlots(ctx, fair.reads), routeKey{}, &route{cluster: cluster})
	return request.WithRequestInfo(request.WithNamespace(etcd.WithCluster(ctx, cluster), ""), &request.RequestInfo{})
}

func storeOfNotes(ctx context.Context, t *testing.T) *kind.Store {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server, err := etcd.Start(ctx, etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	check(err)
	t.Cleanup(server.Stop)
	backend, err := etcd.Connect(ctx, etcd.BackendConfig{Client: server.Client()})
	check(err)
	t.Cleanup(backend.Close)
	var definition apiextensionsv1.CustomResourceDefinition
	check(yaml.Unmarshal([]byte(notesDefinition), &definition))
	notes, err := kind.New(&definition)
	check(err)
	store, err := kind.NewStore(notes, kind.StoreOptions{Backend: backend, ExportCluster: "provider"})
	check(err)
	t.Cleanup(store.Destroy)
	check(store.WaitReady(ctx))
	for i := range 6 {
		_, err := store.Main.Create(ctx, &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "example.org/v2", "kind": "Note", "metadata": map[string]any{"name": fmt.Sprint("n", i)},
			"spec": map[string]any{"text": strings.Repeat("some text ", noteBytes/10), "title": "<a>\nitems: []\n\n", "items": []any{}},
		}}, nil, &metav1.CreateOptions{})
		check(err)
	}
	return store
}

type largestWrite struct {
	http.ResponseWriter
	bytes int
}

func (w *largestWrite) Write(data []byte) (int, error) {
	w.bytes = max(w.bytes, len(data))
	return w.ResponseWriter.Write(data)
}

func TestEveryFormOfAListStreamsTheBytesOfKubernetes(t *testing.T) {
	ctx := readingIn(t.Context(), newFairness(budget.Limits{}, nil, nil), "one")
	store := storeOfNotes(ctx, t)
	compare := func(streamed, whole http.HandlerFunc, accept, query string) {
		t.Helper()
		r := httptest.NewRequestWithContext(audit.WithAuditContext(ctx), http.MethodGet, "/?dryRun=All&"+query, nil)
		r.Header.Set("Accept", accept)
		got, want := httptest.NewRecorder(), httptest.NewRecorder()
		largest := &largestWrite{ResponseWriter: got}
		streamed(largest, r)
		whole(want, r)
		if got.Code != want.Code || got.Body.String() != want.Body.String() || fmt.Sprint(got.Header()) != fmt.Sprint(want.Header()) {
			t.Errorf("%s, %s: got %d %.400s, want %d %.400s", accept, query, got.Code, got.Body, want.Code, want.Body)
		}
		if got.Code != http.StatusOK && query != "includeObject=Wrong" {
			t.Errorf("%s, %s: %s", accept, query, got.Body)
		}
		if largest.bytes > 2*noteBytes {
			t.Errorf("%s, %s: %d bytes at once", accept, query, largest.bytes)
		}
	}
	for _, version := range store.Kind.Versions() {
		scope := version.Scope()
		streamed, whole := listHandler(store.Main, scope, nil), handlers.ListResource(store.Main, nil, scope, false, minWatch)
		const metadata = ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
		compare(streamed, whole, "application/vnd.kubernetes.protobuf"+metadata, "")
		for _, format := range []string{"application/json", "application/yaml"} {
			for _, form := range []string{"", metadata, ";as=Table;g=meta.k8s.io;v=v1", ";as=Table;g=meta.k8s.io;v=v1beta1"} {
				for _, query := range []string{"limit=5", "pretty=true", "includeObject=Object", "includeObject=None", "includeObject=Wrong"} {
					compare(streamed, whole, format+form, query)
				}
			}
			compare(collectionDeleteHandler(store.Main, scope, nil), handlers.DeleteCollection(store.Main, true, scope, nil), format, "")
		}
	}
}

func TestAHugeListRunsAloneAndDelaysNoNeighbour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fair := newFairness(budget.Limits{}, nil, nil)
		list := func(ctx context.Context, cluster logicalcluster.Name, bytes int) error {
			charge := listCharge{ctx: readingIn(ctx, fair, cluster), copies: jsonCopies, isStreamed: true}
			return charge.AdmitList(watchcache.ListSize{Total: bytes, Largest: bytes / 100})
		}
		const huge = 400 << 20
		first, end := context.WithCancel(t.Context())
		defer end()
		if err := list(first, "one", huge); err != nil {
			t.Fatal(err)
		}
		if err := list(t.Context(), "one", huge); !apierrors.IsTooManyRequests(err) {
			t.Errorf("a second list: got %v, want 429", err)
		}
		if err := list(t.Context(), "one", freeListBytes); err != nil {
			t.Errorf("a small list: %v", err)
		}
		if err := list(t.Context(), "two", huge); err != nil {
			t.Errorf("a neighbour: %v", err)
		}
		end()
		if err := list(t.Context(), "one", huge); err != nil {
			t.Errorf("after the first: %v", err)
		}
	})
}
