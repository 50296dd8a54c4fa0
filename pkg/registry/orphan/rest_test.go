package orphan

import (
	"context"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

// serveOrphans has a ledger on etcd. krop's own workspace is "home".
func serveOrphans(t *testing.T) (*Ledger, *REST) {
	t.Helper()
	backend, err := etcd.Connect(t.Context(), etcd.BackendConfig{Client: etcd.ClientConfig{Endpoints: []string{etcdtest.URL(etcdtest.Run(t))}}})
	must(t, err)
	t.Cleanup(backend.Close)
	definition, err := manifests.Definition(manifests.OrphanCRD)
	must(t, err)
	of, err := kind.New(definition)
	must(t, err)
	store, err := kind.NewStore(of, kind.StoreOptions{Backend: backend, ExportCluster: "home"})
	must(t, err)
	t.Cleanup(store.Destroy)
	must(t, store.WaitReady(t.Context()))
	ledger := NewLedger()
	must(t, ledger.Open(t.Context(), store, registry.NewRecords(v1alpha1.ExportKey{Cluster: "home"}, store, &registry.Locks{})))
	return ledger, NewREST(ledger, store, "home")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyItsProviderOrTheAdministratorDeletesAnOrphan(t *testing.T) {
	ledger, served := serveOrphans(t)
	in := func(cluster logicalcluster.Name) context.Context {
		return genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), cluster), "")
	}
	cases := map[types.UID]struct {
		by         logicalcluster.Name
		options    metav1.DeleteOptions
		ofConsumer bool
		rejection  metav1.StatusReason
		deletes    bool
	}{
		"its provider":        {by: "provider", deletes: true},
		"the administrator":   {by: "home", deletes: true},
		"another provider":    {by: "other", rejection: metav1.StatusReasonNotFound},
		"a consumer's object": {by: "provider", ofConsumer: true, rejection: metav1.StatusReasonConflict},
		"a dry run":           {by: "provider", options: metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}},
		"--cascade=orphan":    {by: "provider", options: metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}, rejection: metav1.StatusReasonBadRequest},
	}
	for uid, c := range cases {
		spec := Of(v1alpha1.ExportKey{Cluster: "provider", Name: "apps.example.org"}, "apps")
		spec.Instance = &v1alpha1.OrphanInstance{Cluster: "consumer", Name: "shop", UID: uid}
		review := func() v1alpha1.Cause {
			facts, _, err := ledger.Review(t.Context(), spec, deletion.Facts{Cause: v1alpha1.CauseBindingAbsent, UserWritable: c.ofConsumer}, time.Hour)
			must(t, err)
			return facts.Cause
		}
		review()
		poll.Within(time.Minute).Holds(t, "the ledger has the record", func() bool { return ledger.Get(IDOf(spec)) != nil })

		_, _, err := served.Delete(in(c.by), IDOf(spec).name(), rest.ValidateAllObjectFunc, &c.options)
		if apierrors.ReasonForError(err) != c.rejection || (err == nil) != (c.rejection == "") {
			t.Errorf("%s: got %v, want the reason %q", uid, err, c.rejection)
		}
		if cause := review(); (cause == v1alpha1.CauseOrphanDeleted) != c.deletes {
			t.Errorf("%s: the cause is %s", uid, cause)
		}
	}
	for cluster, want := range map[logicalcluster.Name]int{"provider": len(cases), "home": len(cases), "other": 0} {
		list, err := served.List(in(cluster), &metainternalversion.ListOptions{})
		must(t, err)
		if got := len(list.(*unstructured.UnstructuredList).Items); got != want {
			t.Errorf("%s lists %d orphans, want %d", cluster, got, want)
		}
	}
}
