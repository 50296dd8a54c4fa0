package gc_test

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/deletion/orphan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/gc"
)

func TestANamespaceAndADefinitionAreSearchedForDataWithoutAnInstance(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(serverNode + "    holdsData: true\n"))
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
		err := idle.Neighbours().RecordContents(t.Context(), deletion.Child{ObjectKey: container, Instance: w.key("owner")}, at)
		orphans := ledger.Unlisted(export, consumer)
		if !errors.Is(err, want) || (len(orphans) == 1) != (want != nil) {
			t.Errorf("%s: %v, and the orphans %+v", container.Name, err, orphans)
		}
	}
}
