package protection_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const (
	mainDatabase = `{"target": "consumer", "apiVersion": "example.org/v1", "resource": "databases", "namespace": "default", "name": "main", "uid": "main"}`
	readsMain    = `"references": [` + mainDatabase + `]`
	hasMain      = `"resources": [` + mainDatabase + `]`
)

func (r *replica) wantUsed() {
	r.t.Helper()
	if _, err := r.tryDelete(databases, consumer, "main"); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "App default/shop uses it") {
		r.t.Fatalf("deleting a used instance: %v", err)
	}
}

func (r *replica) wantUnused(cluster logicalcluster.Name) {
	r.t.Helper()
	_, err := r.tryDelete(databases, cluster, "main")
	must(r.t, err)
}

func named(kind, namespace, name string) v1alpha1.UsedObject {
	return v1alpha1.UsedObject{APIVersion: "example.org/v1", Kind: kind, ResourceRef: v1alpha1.ResourceRef{Namespace: namespace, Name: name}}
}

func usage(of v1alpha1.UsedObject, by *v1alpha1.UsedObject) v1alpha1.Usage {
	return v1alpha1.Usage{ObjectMeta: metav1.ObjectMeta{Name: "audit"}, Spec: v1alpha1.UsageSpec{Of: of, By: by}}
}

func TestAUsageWithAMistakeProtectsOrWarns(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t), databases, apps)
	r.runIndex()
	r.write(put(databases, consumer, "main", ""), put(databases, consumer, "other", ""), put(apps, consumer, "shop", ""))
	main := named("Database", "default", "main")
	for name, test := range map[string]struct {
		usage           v1alpha1.Usage
		protects, warns bool
	}{
		"no namespace":            {usage: usage(named("Database", "", "main"), nil), protects: true},
		"no namespace of a user":  {usage: usage(main, new(named("App", "", "shop"))), protects: true},
		"such a user is gone":     {usage: usage(main, new(named("App", "", "gone")))},
		"a wrong name":            {usage: usage(named("Database", "default", "mian"), nil), warns: true},
		"a wrong namespace":       {usage: usage(named("Database", "other", "main"), nil), warns: true},
		"another instance":        {usage: usage(named("Database", "default", "other"), nil)},
		"the name, of other kind": {usage: usage(named("App", "", "main"), nil)},
	} {
		r.kcp.usages = []v1alpha1.Usage{test.usage}
		_, err := r.tryDelete(databases, consumer, "main")
		if apierrors.IsConflict(err) != test.protects || err != nil && !test.protects {
			t.Errorf("%s: %v", name, err)
		}
		if strings.Contains(strings.Join(r.warned, ""), "Usage audit protects nothing") != test.warns {
			t.Errorf("%s: the warnings are %q", name, r.warned)
		}
	}
}

// The other tenants have kinds and instances of the same names.
func TestTheWorkOfADeleteDoesNotGrowWithOtherTenants(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t), databases, apps)
	r.runIndex()
	r.write(put(databases, consumer, "main", ""), put(apps, consumer, "shop", hasMain))
	gone := named("App", "default", "gone")
	r.kcp.usages = []v1alpha1.Usage{usage(named("App", "default", "shop"), &gone), usage(named("Database", "default", "main"), &gone)}
	// The store reads the instance twice. Finding its child takes two reads, and the users of each of them three.
	want := work{etcdReads: 10, etcdKeys: 3, lists: 1, instances: 1}
	takesThat := func() bool { // once the watches have caught up
		done, err := r.tryDelete(apps, consumer, "shop")
		must(t, err)
		t.Logf("%+v", done)
		return done == want
	}
	eventually(t, "a delete takes the expected work", takesThat)

	for i := range 20 {
		tenant := logicalcluster.Name(fmt.Sprint("tenant", i))
		for _, shared := range []v1alpha1.ExportKey{databases, apps} {
			own := v1alpha1.ExportKey{Cluster: tenant, Name: shared.Name}
			r.serve(own)
			r.write(put(own, tenant, "shop", readsMain), put(shared, tenant, "shop", readsMain))
		}
	}
	r.write(clientv3.OpPut("/not-krop", "")) // the index gets no event of the newest revision
	eventually(t, "a delete takes the expected work", takesThat)
}

func TestAUserCountsAsSoonAsAnotherReplicaHasStoredIt(t *testing.T) {
	t.Parallel()
	url := newEtcd(t)
	a, b := newReplica(t, url), newReplica(t, url, databases, apps)
	b.runIndex()
	a.write(put(databases, consumer, "main", ""))
	for range 20 {
		a.write(put(apps, consumer, "shop", readsMain))
		b.wantUsed()
		a.write(put(apps, consumer, "shop", ""))
		b.wantUnused(consumer)
		a.write(put(apps, consumer, "shop", readsMain))
		b.wantUsed()
		a.write(clientv3.OpDelete(keyOf(apps, consumer, "shop")))
		b.wantUnused(consumer)
	}
}

func TestAReplicaThatIsBehindDeletesNothingThatIsUsed(t *testing.T) {
	t.Parallel()
	for name, fallBehind := range map[string]func(*replica){
		"its index is not loaded": func(*replica) {},
		"its index lags":          func(r *replica) { r.runIndex(); r.watcher.stalled.Store(etcd.DefaultPrefix+"/", true) },
		"its cache lags":          func(r *replica) { r.runIndex(); r.watcher.stalled.Store(rootOf(apps), true) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := newEtcd(t)
			a, b := newReplica(t, url), newReplica(t, url, databases, apps)
			a.write(put(databases, consumer, "main", ""), put(databases, "other", "main", ""))
			fallBehind(b)
			a.write(put(apps, consumer, "shop", readsMain))
			b.wantUsed()
			b.wantUnused("other")
		})
	}
}

func TestABlueprintThatIsNotLoadedStopsDeletesOnlyWhereItHasInstances(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t), databases)
	r.runIndex()
	r.write(put(databases, consumer, "main", ""), put(databases, apps.Cluster, "main", ""), put(apps, consumer, "shop", readsMain))
	r.wantUnused(consumer) // an instance without a blueprint protects nothing

	r.write(clientv3.OpPut("/krop/home/krop.opendefense.cloud/resourcegraphdefinitions/provider/apps", `{"apiVersion": "krop.opendefense.cloud/v1alpha1",
	"kind": "ResourceGraphDefinition", "metadata": {"name": "apps"}, "status": {"exportedAPI": "apps.example.org", "observedSpecHash": "1"}}`))
	if _, err := r.tryDelete(databases, consumer, "main"); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("deleting beside an instance that can't be read: %v", err)
	}
	r.wantUnused(apps.Cluster)
	r.serve(apps)
	r.wantUsed()
}

func TestTheIndexHasACollectionUntilItsLastKeyIsGone(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t))
	for batch := range 6 { // more than one page
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, put(apps, consumer, fmt.Sprintf("many-%d-%d", batch, i), ""))
		}
		r.write(puts...)
	}
	r.write(put(apps, consumer, "shop", "")) // both read and watched
	r.runIndex()
	for _, step := range []struct {
		deleted string
		want    int
	}{{"many", 1}, {"shop", 0}} {
		r.write(clientv3.OpDelete(keyOf(apps, consumer, step.deleted), clientv3.WithPrefix()))
		if found, err := r.catalog.Index.Collections(t.Context(), consumer); err != nil || len(found) != step.want {
			t.Errorf("without %s, the collections are %v, %v", step.deleted, found, err)
		}
	}
}

func TestADeleteListsNoKindThatCanNotUseTheInstance(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t), databases, apps)
	r.runIndex()
	r.write(put(databases, consumer, "main", ""), put(databases, consumer, "second", ""))
	if done, err := r.tryDelete(databases, consumer, "main"); err != nil || done.lists != 0 {
		t.Errorf("%+v, %v; want no list", done, err)
	}
}
