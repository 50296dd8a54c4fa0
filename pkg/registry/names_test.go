package registry_test

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const widgetDefinition = `
metadata: {name: widgets.example.org}
spec:
  group: example.org
  scope: Cluster
  names: {plural: widgets, singular: widget, kind: Widget, listKind: WidgetList}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}`

const widgetWithChild = `
apiVersion: example.org/v1
kind: Widget
metadata: {name: first, annotations: {kcp.io/cluster: consumer}}
status: {composition: {resources: [{target: host, apiVersion: v1, resource: secrets, name: taken}]}}`

func TestTakenNamesLooksAtTheAdministratorsHost(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	check(err)
	defer server.Stop()
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: server.Client()})
	check(err)
	defer backend.Close()
	definition, widget := &apiextensionsv1.CustomResourceDefinition{}, &unstructured.Unstructured{}
	check(yaml.Unmarshal([]byte(widgetDefinition), definition))
	check(yaml.Unmarshal([]byte(widgetWithChild), widget))
	widgets, err := kind.New(definition)
	check(err)
	export := v1alpha1.ExportKey{Cluster: "provider", Name: definition.Name}
	store, err := kind.NewStore(widgets, kind.StoreOptions{Backend: backend, ExportCluster: export.Cluster})
	check(err)
	defer store.Destroy()
	records := registry.NewRecords(export, store, &registry.Locks{})
	check(records.Create(t.Context(), widget.DeepCopy()))
	stored, err := records.Get(t.Context(), registry.KeyOf(export, widget))
	check(err)
	withStatus := stored.DeepCopy()
	withStatus.Object["status"] = widget.Object["status"]
	_, err = records.Record(t.Context(), stored, withStatus)
	check(err)

	node := engine.Node{Target: v1alpha1.TargetHost, GVR: schema.GroupVersionResource{Version: "v1", Resource: "secrets"}}
	node.Naming.Exact = true
	catalog, program := &registry.Catalog{}, &engine.Program{Nodes: []engine.Node{node}}
	catalog.Set(&registry.Served{Export: export, Kind: widgets, Records: records, Program: program, Programs: registry.NewPrograms(program, nil, nil)})
	child := func(name string) v1alpha1.ObjectKey {
		return v1alpha1.ObjectKey{Target: node.Target, GroupResource: node.GVR.GroupResource(), Name: name}
	}
	taken, err := catalog.TakenNamesOn(t.Context(), v1alpha1.InstanceKey{Export: export, Cluster: "other"}, "", sets.New(child("taken"), child("free")))
	if err != nil || !taken.Equal(sets.New(child("taken"))) {
		t.Errorf("got %v, %v", taken, err)
	}
}
