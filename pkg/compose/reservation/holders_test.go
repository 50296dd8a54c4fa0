package reservation

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/rand"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/poll"
)

var databases = schema.GroupVersionResource{Group: "sql.example.com", Version: "v1", Resource: "databases"}

// databaseHost is a real API server with a managed kind, but not its twin.
type databaseHost struct {
	plane.Plane
	t *testing.T
	// reads counts the pages of lists, also of those that only ask for the version.
	reads atomic.Int32
}

func startDatabaseHost(t *testing.T) *databaseHost {
	h := &databaseHost{t: t}
	server, err := planetest.Start(t.Context())
	h.must(err)
	proxy := planetest.NewWorkspaces(t, server.Admin)
	t.Cleanup(server.Stop) // before the proxy, which waits for watches
	proxy.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
		isList := r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "sql.example.com/v1/databases") && !r.URL.Query().Has("watch")
		if isList {
			h.reads.Add(1)
		}
		if query := r.URL.Query(); query.Has("watch") {
			if query.Has("timeout") || !query.Has("allowWatchBookmarks") {
				t.Errorf("%s would end early, or get no bookmark", r.URL)
			}
		}
		if r.URL.Query().Get("timeoutSeconds") == strconv.Itoa(int(bookmarkWatch.Seconds())) {
			// An event stands in for the bookmark, which a busy machine may send too late.
			if _, err := h.Create(r.Context(), databases, h.database("other", rand.String(8)), plane.WriteOptions{}); err != nil {
				t.Error(err)
			}
		}
		return false
	})
	planes, err := plane.New(plane.Config{Kcp: server.Admin, Host: proxy.User(server.Admin), Consumers: planetest.Consumers("")})
	h.must(err)
	h.Plane, err = planes.For(t.Context(), v1alpha1.TargetHost, v1alpha1.ExportKey{}, "")
	h.must(err)
	h.create("customresourcedefinitions", objectsOf(t, "CustomResourceDefinition.v1.apiextensions.k8s.io", `metadata: {name: databases.sql.example.com},
  spec: {group: sql.example.com, scope: Cluster, names: {plural: databases, kind: Database},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`)())
	poll.Within(time.Minute).Passes(t, "the kind is served", func() error {
		_, err := h.Create(t.Context(), databases, h.database("one", "probe"), plane.WriteOptions{DryRun: true})
		return err
	})
	return h
}

func (h *databaseHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *databaseHost) create(resource string, object *unstructured.Unstructured) *unstructured.Unstructured {
	created, err := h.Create(h.t.Context(), object.GroupVersionKind().GroupVersion().WithResource(resource), object, plane.WriteOptions{})
	h.must(err)
	return created
}

func (h *databaseHost) database(consumer, name string) *unstructured.Unstructured {
	object := database(h.t, "", "deletionPolicy: Delete, forProvider: {region: a}")
	object.SetName(consumer + "-" + name)
	object.SetLabels(map[string]string{v1alpha1.LabelConsumerCluster: consumer})
	object.SetAnnotations(map[string]string{v1alpha1.AnnotationExternalName: name})
	return object
}

func (h *databaseHost) admit(name string) error {
	object := h.database("new", name)
	request := ExternalRequest{
		External: externalOf(object), Rule: reading{isManaged: true}.rulesOf(object)[0], Consumer: "new", Holders: &Holders{},
		Child: Child{Object: plane.Object{GVR: databases, Name: object.GetName()}},
	}
	return request.admit(h.t.Context(), nil, h, standings{})
}

// remove says whether the external object goes too.
func (h *databaseHost) remove(live *unstructured.Unstructured) bool {
	child := plane.Object{GVR: databases, Name: live.GetName()}
	spared, err := new(Holders).Spare(h.t.Context(), h, Leaving{Object: child, Live: live})
	h.must(err)
	_, err = h.Delete(h.t.Context(), child, plane.DeleteOptions{})
	h.must(err)
	return deletesExternal(spared)
}

func TestOnlyARefusalAndADeletionNeedProofOfALargeKind(t *testing.T) {
	h := startDatabaseHost(t)
	for i := range minWatched {
		h.create("databases", h.database("other", strconv.Itoa(i)))
	}
	h.must(h.admit("shop"))
	if h.reads.Swap(0) == 0 {
		t.Fatal("the first request has not listed")
	}
	h.create("namespaces", objectsOf(t, "Namespace.v1.", "metadata: {name: later}")()) // its version is beyond the kind's events
	h.must(h.admit("shop"))
	if got := h.reads.Load(); got != 0 {
		t.Errorf("a free name has taken %d lists and waits, want none", got)
	}

	first, last := h.create("databases", h.database("one", "shop")), h.create("databases", h.database("two", "shop"))
	if h.remove(first) {
		t.Error("the first consumer has deleted the external object")
	}
	poll.Within(time.Minute).Holds(t, "the name is taken", func() bool { return errors.Is(h.admit("shop"), ErrTaken) })
	if !h.remove(last) {
		t.Error("the last consumer must delete the external object")
	}
	h.must(h.admit("shop"))
}
