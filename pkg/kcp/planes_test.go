package kcp_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/testbed"
)

// claiming is an export that offers nothing and asks for ConfigMaps and Secrets.
const claiming = `
apiVersion: apis.kcp.io/v1alpha2
kind: APIExport
metadata: {name: planes.example.org}
spec:
  permissionClaims:
  - {group: "", resource: configmaps, verbs: ["*"]}
  - {group: "", resource: secrets, verbs: ["*"]}
`

const accepting = `
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata: {name: planes.example.org}
spec:
  reference: {export: {path: "root:provider", name: planes.example.org}}
  permissionClaims:
  - {group: "", resource: configmaps, verbs: ["*"], selector: {matchAll: true}, state: Accepted}
  - {group: "", resource: secrets, verbs: ["*"], selector: {matchAll: true}, state: Rejected}
`

var (
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets    = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	byKrop     = plane.WriteOptions{FieldManager: "krop-1234"}
)

// TestConsumersWorkspaceThroughKcp checks on a real kcp what pkg/plane takes for granted about an export's virtual workspace.
// Its consumer has no other binding: kcp writes labels to all ConfigMaps of a workspace whenever a claim for them is accepted.
func TestConsumersWorkspaceThroughKcp(t *testing.T) {
	const consumer testbed.User = "planes"
	w := start(t)
	if err := w.bed.AddUser(t.Context(), consumer); err != nil {
		t.Fatal(err)
	}
	if err := w.bed.AllowBinding(t.Context(), testbed.Provider, consumer); err != nil {
		t.Fatal(err)
	}
	export := v1alpha1.ExportKey{Cluster: w.cluster(t, testbed.Provider), Name: "planes.example.org"}
	config, err := w.bed.Config(testbed.Provider)
	if err != nil {
		t.Fatal(err)
	}
	set, err := plane.New(plane.Config{Kcp: config, Consumers: planetest.Consumers(w.publisher(t).URL(export))})
	if err != nil {
		t.Fatal(err)
	}
	w.apply(t, testbed.Provider, claiming)
	w.kubectl(t, testbed.Provider, "wait", "apiexport/"+export.Name, "--for=condition=IdentityValid", "--timeout="+patience.String())
	w.apply(t, consumer, accepting)
	w.kubectl(t, consumer, "wait", "apibinding/planes.example.org", "--for=jsonpath={.status.phase}=Bound", "--timeout="+patience.String())
	// While kcp applies a claim, it patches ConfigMaps. That changes the resourceVersion of a new one, even if it has the claim's label.
	w.kubectl(t, consumer, "wait", "apibinding/planes.example.org", "--for=condition=PermissionClaimsApplied", "--timeout="+patience.String())
	bound := w.cluster(t, consumer)
	var p plane.Plane
	eventually(t, "the claim works", func() (bool, string) {
		if p, err = set.For(t.Context(), v1alpha1.TargetConsumer, export, bound); err == nil {
			_, err = p.Get(t.Context(), plane.Object{GVR: configMaps, Namespace: "default", Name: "missing"})
		}
		return apierrors.IsNotFound(err) && !plane.IsNotServed(err), fmt.Sprint(err)
	})

	t.Run("dropped keys disappear", func(t *testing.T) { droppedKeys(t, p) })
	t.Run("denials are recognised", func(t *testing.T) { denials(t, set, p, export, w.cluster(t, testbed.Consumer2)) })
	t.Run("a watch covers all consumers", func(t *testing.T) { wildcard(t, set, p, export, bound) })
	t.Run("kinds resolve", func(t *testing.T) { workspaceKinds(t, set, export) })
}

func configMap(namespace, name string, data map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"namespace": namespace, "name": name}, "data": data,
	}}
}

func droppedKeys(t *testing.T, p plane.Plane) {
	live, err := p.Create(t.Context(), configMaps, configMap("default", "c", map[string]any{"a": "1"}), byKrop)
	if err != nil {
		t.Fatal(err)
	}
	foreign := live.DeepCopy()
	foreign.Object["data"] = map[string]any{"a": "1", "theirs": "1"}
	if live, err = p.Update(t.Context(), configMaps, foreign, plane.WriteOptions{FieldManager: "other"}); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"b", "c"} {
		desired := configMap("default", "c", map[string]any{key: "1"})
		if _, err := p.Apply(t.Context(), configMaps, desired, live, plane.WriteOptions{FieldManager: byKrop.FieldManager, DryRun: true}); err != nil {
			t.Fatal(err)
		}
		if live, err = p.Apply(t.Context(), configMaps, desired, live, byKrop); err != nil {
			t.Fatal(err)
		}
		got, _, err := unstructured.NestedStringMap(live.Object, "data")
		if want := map[string]string{key: "1", "theirs": "1"}; err != nil || !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	// Applying the same again comes to rest, or the loop would go round for ever.
	var versions []string
	for range 3 {
		if live, err = p.Apply(t.Context(), configMaps, configMap("default", "c", map[string]any{"c": "1"}), live, byKrop); err != nil {
			t.Fatal(err)
		}
		versions = append(versions, live.GetResourceVersion())
	}
	if versions[1] != versions[2] {
		t.Errorf("applying what is there already writes each time: versions %v", versions)
	}
	stale := live.DeepCopy()
	stale.SetResourceVersion("1")
	if _, err := p.Apply(t.Context(), configMaps, configMap("default", "c", nil), stale, byKrop); !apierrors.IsConflict(err) {
		t.Errorf("apply on another version: %v, want Conflict", err)
	}
	another := metav1.Preconditions{UID: new(types.UID("another"))}
	if _, err := p.Delete(t.Context(), plane.Object{GVR: configMaps, Namespace: "default", Name: "c"}, plane.DeleteOptions{Preconditions: another}); !apierrors.IsConflict(err) {
		t.Errorf("delete of another UID: %v, want Conflict", err)
	}
	if _, err := p.Delete(t.Context(), plane.Object{GVR: configMaps, Namespace: "default", Name: "c"}, plane.DeleteOptions{Preconditions: metav1.Preconditions{UID: new(live.GetUID())}}); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Apply(t.Context(), configMaps, configMap("default", "c", nil), live, byKrop); !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		t.Errorf("apply on what is gone: %v, want Conflict or NotFound", err)
	}
	dry := plane.WriteOptions{FieldManager: byKrop.FieldManager, DryRun: true}
	if _, err := p.Create(t.Context(), configMaps, configMap("nowhere", "c", nil), dry); !apierrors.IsNotFound(err) || plane.IsNotServed(err) {
		t.Errorf("dry-run in a namespace that isn't there: %v, want NotFound of the namespace", err)
	}
}

func denials(t *testing.T, set *plane.Set, p plane.Plane, export v1alpha1.ExportKey, unbound logicalcluster.Name) {
	_, err := p.Get(t.Context(), plane.Object{GVR: secrets, Namespace: "default", Name: "s"})
	if denial, ok := plane.DeniedBy(err); !ok || denial.Resource != secrets.GroupResource() || denial.Verb != "get" {
		t.Errorf("rejected claim: %+v of %v", denial, err)
	}
	// An empty list in its place would be taken for the truth.
	listed, err := p.List(t.Context(), secrets, "default", plane.ListOptions{Labels: labels.Everything(), Limit: 10})
	if denial, ok := plane.DeniedBy(err); !ok || denial.Resource != secrets.GroupResource() || denial.Verb != "list" {
		t.Errorf("list with a rejected claim: %d objects, %+v of %v", len(listed), denial, err)
	}
	other, err := set.For(t.Context(), v1alpha1.TargetConsumer, export, unbound)
	if err != nil {
		t.Fatal(err)
	}
	listed, err = other.List(t.Context(), configMaps, "", plane.ListOptions{Labels: labels.Everything(), Limit: 10})
	if _, ok := plane.DeniedBy(err); !ok {
		t.Errorf("list without a binding: %d objects, %v", len(listed), err)
	}
	_, err = other.Create(t.Context(), configMaps, configMap("default", "c", nil), byKrop)
	if denial, ok := plane.DeniedBy(err); !ok {
		t.Errorf("no binding: %+v of %v", denial, err)
	}
	unclaimed := configMaps
	unclaimed.Resource = "serviceaccounts"
	_, err = p.Get(t.Context(), plane.Object{GVR: unclaimed, Namespace: "default", Name: "s"})
	if _, denied := plane.DeniedBy(err); !denied && !plane.IsNotServed(err) {
		t.Errorf("a kind that isn't claimed: %v, want a denial or not served", err)
	}
	listed, err = p.List(t.Context(), unclaimed, "", plane.ListOptions{Labels: labels.Everything(), Limit: 10})
	if _, denied := plane.DeniedBy(err); !denied && !plane.IsNotServed(err) {
		t.Errorf("list of a kind that isn't claimed: %d objects, %v", len(listed), err)
	}
}

func wildcard(t *testing.T, set *plane.Set, p plane.Plane, export v1alpha1.ExportKey, cluster logicalcluster.Name) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	events := make(chan metav1.Object, 10)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = set.Watch(ctx, v1alpha1.TargetConsumer, export, "planes", configMaps, func(event watch.EventType, object metav1.Object) {
			if event != watch.Bookmark {
				events <- object
			}
		})
	}()
	child := configMap("default", "w", nil)
	child.SetLabels(map[string]string{v1alpha1.LabelBlueprint: "planes", v1alpha1.LabelInstanceUID: "uid-w"})
	created, err := p.Create(t.Context(), configMaps, child, byKrop)
	if err != nil {
		t.Fatal(err)
	}
	select {
	case object := <-events:
		if object.GetUID() != created.GetUID() || logicalcluster.From(object) != cluster || strings.Contains(object.GetResourceVersion(), "/") {
			t.Errorf("announced %s of %s", object.GetName(), logicalcluster.From(object))
		}
	case <-time.After(patience):
		t.Error("no event")
	}
	cancel()
	<-ended
}

func workspaceKinds(t *testing.T, set *plane.Set, export v1alpha1.ExportKey) {
	schemas, err := set.Schemas(t.Context(), v1alpha1.TargetConsumer, export)
	if err != nil {
		t.Fatal(err)
	}
	for _, gvk := range []schema.GroupVersionKind{
		{Version: "v1", Kind: "ConfigMap"}, {Version: "v1", Kind: "Secret"},
		{Group: "apis.kcp.io", Version: "v1alpha2", Kind: "APIExport"},
	} {
		found, err := schemas.Resolve(t.Context(), gvk)
		if err != nil || len(found.Schema.Properties) == 0 {
			t.Errorf("%s: %v", gvk, err)
		}
	}
	var unknown *plane.UnknownKindError
	if _, err := schemas.Resolve(t.Context(), schema.GroupVersionKind{Version: "v1", Kind: "Pod"}); !errors.As(err, &unknown) {
		t.Errorf("pods, which kcp doesn't serve: %v, want UnknownKindError", err)
	}
}
