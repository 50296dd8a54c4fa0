package gc_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

func TestANamespaceAndADefinitionAreSearchedForDataWithoutAnInstance(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(strings.Replace(serverNode, "holdsData: false", "holdsData: true", 1)))
	w.create("lost", map[string]any{"size": int64(1)})
	w.delete("lost")
	if err := w.served.Records.Finalize(t.Context(), w.get("lost")); err != nil {
		t.Fatal(err)
	}
	at := must(w.planes.For(t.Context(), v1alpha1.TargetProvider, export, consumer))(t)
	namespaces, definitions := schema.GroupResource{Resource: "namespaces"}, schema.GroupResource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"}
	for container, want := range map[v1alpha1.ObjectKey]error{
		{GroupResource: namespaces, Name: w.namespace}:                       deletion.ErrNewOrphans,
		{GroupResource: namespaces, Name: "default"}:                         nil,
		{GroupResource: definitions, Name: servers.GroupResource().String()}: deletion.ErrNewOrphans,
		{GroupResource: definitions, Name: "others.infra.example.org"}:       nil,
	} {
		ledger := orphan.NewLedger()
		idle := gc.NewInstanceController(gc.InstanceConfig{Composer: w.composer, Planes: w.planes, Orphans: ledger})
		idle.Serve(export, w.served.Programs, w.served.Records)
		container.Target = v1alpha1.TargetProvider
		_, err := idle.Neighbours().ReadContents(t.Context(), deletion.Child{ObjectKey: container, Instance: w.key("owner")}, at)
		orphans := ledger.Unlisted(export, consumer)
		if !errors.Is(err, want) || (len(orphans) == 1) != (want != nil) {
			t.Errorf("%s: %v, and the orphans %+v", container.Name, err, orphans)
		}
	}
}

func TestANamespaceIsSearchedForReleasedDataOnEachPlane(t *testing.T) {
	for _, target := range []v1alpha1.Target{v1alpha1.TargetConsumer, v1alpha1.TargetProvider, v1alpha1.TargetHost} {
		t.Run(string(target), func(t *testing.T) {
			w := newWorld(t)
			w.publish(w.compile(strings.NewReplacer("target: provider", "target: "+string(target), "holdsData: false", "holdsData: true").Replace(serverNode)))
			idle := gc.NewInstanceController(gc.InstanceConfig{Composer: w.composer, Planes: w.planes})
			idle.Serve(export, w.served.Programs, w.served.Records)
			at := must(w.planes.For(t.Context(), target, export, consumer))(t)
			space := deletion.Child{ObjectKey: v1alpha1.ObjectKey{Target: target, GroupResource: pass.Namespaces, Name: w.namespace}, Instance: w.key("owner")}
			for _, releasedBy := range []string{"", w.key("earlier").String()} {
				server := &unstructured.Unstructured{}
				server.SetGroupVersionKind(servers.GroupVersion().WithKind("Server"))
				server.SetGenerateName("server-")
				v1alpha1.Annotate(server, v1alpha1.AnnotationReleasedBy, releasedBy)
				must(w.admin.Resource(servers).Namespace(w.namespace).Create(t.Context(), server, metav1.CreateOptions{}))(t)
				if hasReleased := must(idle.Neighbours().ReadContents(t.Context(), space, at))(t); hasReleased != (releasedBy != "") {
					t.Errorf("released by %q: %t", releasedBy, hasReleased)
				}
			}
		})
	}
}

// failingLists answers each list with an error.
type failingLists struct {
	plane.Plane
	err error
}

func (f failingLists) List(context.Context, schema.GroupVersionResource, string, plane.ListOptions) ([]*unstructured.Unstructured, error) {
	return nil, f.err
}

func TestAFailedSearchOfANamespaceOnlyPassesForAKindOutOfSight(t *testing.T) {
	idle := gc.NewInstanceController(gc.InstanceConfig{Composer: newWorld(t).composer})
	space := deletion.Child{ObjectKey: v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: pass.Namespaces, Name: "cellar"}}
	for code, passes := range map[int]bool{400: false, 401: false, 403: true, 404: true, 410: false, 500: false, 503: false} {
		answer := apierrors.NewGenericServerResponse(code, "list", schema.GroupResource{}, "", "", 0, true)
		if _, err := idle.Neighbours().ReadContents(t.Context(), space, failingLists{err: answer}); (err == nil) != passes {
			t.Errorf("%d: got %v", code, err)
		}
	}
}
