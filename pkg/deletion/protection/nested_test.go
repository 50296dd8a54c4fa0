package protection_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// putMain stores the database main with more fields in its metadata.
func putMain(cluster logicalcluster.Name, fields string) clientv3.Op {
	plain := put(databases, cluster, "main", "")
	return clientv3.OpPut(string(plain.KeyBytes()), strings.Replace(string(plain.ValueBytes()), `"metadata": {`, `"metadata": {`+fields+", ", 1))
}

func TestAProtectedInstanceIsNotDeletedByItselfOrWithItsParent(t *testing.T) {
	t.Parallel()
	const protected = `"annotations": {"` + v1alpha1.AnnotationProtected + `": "true"}`
	r := newReplica(t, newEtcd(t), databases, apps)
	r.runIndex()
	r.write(putMain(consumer, protected), put(apps, consumer, "shop", hasMain),
		putMain(apps.Cluster, protected), put(apps, consumer, "remote", strings.Replace(hasMain, "consumer", "provider", 1)))
	for _, c := range []struct {
		export     v1alpha1.ExportKey
		name, want string
	}{
		{databases, "main", "deleted: the annotation"},
		{apps, "shop", "deleted: its child Database default/main: the annotation"},
		{apps, "remote", "deleted: a child in the provider's workspace: the annotation"},
	} {
		if _, err := r.tryDelete(c.export, consumer, c.name); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("deleting %s: %v, want 409 with %q", c.name, err, c.want)
		}
	}
}

func TestANestedInstanceIsNotDeletedWhileItsParentListsIt(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t), databases, apps)
	r.runIndex()
	r.write(put(apps, consumer, "shop", hasMain),
		putMain(consumer, fmt.Sprintf(`"labels": {%q: "shop", %q: %q}`, v1alpha1.LabelInstanceUID, v1alpha1.LabelConsumerCluster, consumer)))
	if _, err := r.tryDelete(databases, consumer, "main"); !apierrors.IsConflict(err) {
		t.Errorf("got %v, want 409", err)
	}
	r.write(put(apps, consumer, "shop", ""))
	r.wantUnused(consumer)
}
