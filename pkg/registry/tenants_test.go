package registry_test

import (
	"context"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

func TestAProviderHasOnlyItsOwnExports(t *testing.T) {
	catalog, own := &registry.Catalog{}, v1alpha1.ExportKey{Cluster: "provider", Name: "widgets.example.org"}
	catalog.Expect(own, "widgets")
	catalog.Expect(v1alpha1.ExportKey{Cluster: "other", Name: own.Name}, "widgets")
	if got := catalog.ExportsIn(own.Cluster); len(got) != 1 || got[own] != "widgets" {
		t.Errorf("got %v", got)
	}
}

// consents says for each consumer whose binding is known whether it accepts all claims or none.
type consents map[logicalcluster.Name]bool

func (c consents) Unaccepted(_ v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	accepts, known := c[consumer]
	if known && !accepts {
		return claims, true
	}
	return nil, known
}

func TestARevisionThatClaimsMoreNeedsTheConsentOfEachConsumer(t *testing.T) {
	claiming := &engine.Program{Revision: 2, Claims: []v1alpha1.PermissionClaim{{Resource: "secrets", Verbs: []string{"get"}}}}
	programs := registry.NewPrograms(claiming, consents{"willing": true, "wary": false}, storedRevisions{})
	for consumer, want := range map[string]int64{"willing": 2, "wary": 1, "unknown": 1} {
		instance := &unstructured.Unstructured{}
		v1alpha1.Annotate(instance, v1alpha1.AnnotationCluster, consumer)
		must(t, engine.SetComposition(instance, v1alpha1.Composition{GraphRevision: 1}))
		choice, err := programs.For(t.Context(), instance, true)
		must(t, err)
		if choice.Program.Revision != want {
			t.Errorf("%s: got revision %d, want %d", consumer, choice.Program.Revision, want)
		}
	}
}

func TestListsAndNestedInstancesStayInTheirWorkspace(t *testing.T) {
	served, catalog := serveWidgets(t), &registry.Catalog{}
	catalog.Set(served)
	catalog.MarkListed()
	widget := &unstructured.Unstructured{}
	must(t, yaml.Unmarshal([]byte(widgetWithChild), widget))
	must(t, served.Records.Create(t.Context(), widget))
	for cluster, want := range map[logicalcluster.Name]int{"consumer": 1, "other": 0} {
		if found, err := served.Records.ListIn(t.Context(), cluster); err != nil || len(found) != want {
			t.Errorf("%s: got %d instances and %v, want %d", cluster, len(found), err, want)
		}
	}
	for cluster, want := range map[logicalcluster.Name]int{"consumer": 1, "other": 0, "No_Cluster": 0, etcd.Wildcard: 0} {
		if found, err := served.Records.UIDsIn(t.Context(), cluster); err != nil || len(found) != want {
			t.Errorf("%s: got %d UIDs and %v, want %d", cluster, len(found), err, want)
		}
	}
	for _, c := range []struct {
		consumer logicalcluster.Name
		target   v1alpha1.Target
		uid      types.UID
		isFound  bool
	}{
		{"consumer", v1alpha1.TargetConsumer, "", true},
		{"consumer", v1alpha1.TargetConsumer, "an earlier one", false},
		{"consumer", v1alpha1.TargetProvider, "", false},
		{"other", v1alpha1.TargetConsumer, "", false},
	} {
		row := v1alpha1.ComposedResource{Target: c.target, APIVersion: "example.org/v1", Resource: "widgets", Name: "first", UID: c.uid}
		_, found, err := catalog.StoredChild(t.Context(), v1alpha1.InstanceKey{Export: served.Export, Cluster: c.consumer}, row)
		if err != nil || (found != nil) != c.isFound {
			t.Errorf("%+v: got %v and %v", c, found, err)
		}
	}
}

func serveWidgets(t *testing.T) *registry.Served {
	member, err := etcd.Start(t.Context(), etcd.EmbeddedConfig{DataDir: t.TempDir(), UnsafeNoFsync: true})
	must(t, err)
	t.Cleanup(member.Stop)
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: member.Client()})
	must(t, err)
	t.Cleanup(backend.Close)
	definition := &apiextensionsv1.CustomResourceDefinition{}
	must(t, yaml.Unmarshal([]byte(widgetDefinition), definition))
	widgets, err := kind.New(definition)
	must(t, err)
	export := v1alpha1.ExportKey{Cluster: "provider", Name: definition.Name}
	store, err := kind.NewStore(widgets, kind.StoreOptions{Backend: backend, ExportCluster: export.Cluster})
	must(t, err)
	t.Cleanup(store.Destroy)
	must(t, store.WaitReady(t.Context()))
	return &registry.Served{Export: export, Kind: widgets, Records: registry.NewRecords(export, store, &registry.Locks{})}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// storedRevisions compile to programs that only have their number.
type storedRevisions struct{ registry.Revisions }

func (storedRevisions) Load(_ context.Context, revision int64) (*engine.Program, error) {
	return &engine.Program{Revision: revision}, nil
}

func (consents) PathOf(logicalcluster.Name) (path logicalcluster.Path, known bool) { return path, true }
