package instance_test

import (
	"sync"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/instance"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

// The child is not written yet, so no dry run finds it.
func TestAnExactNameIsTakenOnceAnotherReplicaHasStoredItsInstance(t *testing.T) {
	url := etcdtest.URL(etcdtest.Run(t))
	a, b := startReplica(t, url, func(*instance.Builder) {}), startReplica(t, url, func(*instance.Builder) {})
	a.marks.exactName, b.marks.exactName = "taken", "taken"
	a.create(t, "one")

	b.ctx = etcd.WithCluster(b.ctx, "consumer2")
	if _, err := b.main.Create(b.ctx, widget("one"), nil, &metav1.CreateOptions{}); !apierrors.IsConflict(err) {
		t.Fatalf("a create: %v, want Conflict", err)
	}
	b.marks.exactName = "free"
	created := b.create(t, "one")
	b.marks.exactName = "taken"
	if _, err := b.update(created, "spec", "large"); !apierrors.IsAlreadyExists(err) {
		t.Errorf("an update: %v, want AlreadyExists, since tools delete the instance after a Conflict", err)
	}
}

func TestALimitCountsOrphansAndWhatAnotherReplicaStoresDuringTheCount(t *testing.T) {
	url := etcdtest.URL(etcdtest.Run(t))
	other := startReplica(t, url, func(*instance.Builder) {})
	overtake := sync.OnceFunc(func() { other.create(t, "first") })
	slow := startReplica(t, url, func(builder *instance.Builder) {
		builder.Orphans = func(v1alpha1.ExportKey, logicalcluster.Name) []v1alpha1.OrphanSpec {
			overtake()
			return []v1alpha1.OrphanSpec{{Instance: &v1alpha1.OrphanInstance{Name: "lost", UID: "lost"}, Child: &v1alpha1.OrphanChild{Target: v1alpha1.TargetHost}}}
		}
	})
	for _, replica := range []*guarded{other, slow} {
		replica.catalog.Configure(export, registry.Settings{Limits: &v1alpha1.Limits{Instances: new(int32(2))}})
	}
	if _, err := slow.main.Create(slow.ctx, widget("second"), nil, &metav1.CreateOptions{}); !apierrors.IsForbidden(err) {
		t.Errorf("got %v, want 403", err)
	}
	slow.wantAbsent(t, "second")
}
