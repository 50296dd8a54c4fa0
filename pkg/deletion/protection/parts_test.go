package protection_test

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

func TestAPartOfAPartKeepsTheWholeWhileItIsProtectedOrUsed(t *testing.T) {
	t.Parallel()
	r := newReplica(t, newEtcd(t), databases, apps)
	r.runIndex()
	ctx := genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), consumer), "default")
	deleteWhole := func(options metav1.DeleteOptions) error {
		_, _, err := r.catalog.Storage(apps).Storage["apps"].(rest.GracefulDeleter).Delete(ctx, "mall", rest.ValidateAllObjectFunc, &options)
		return err
	}
	r.write(put(apps, consumer, "mall", strings.NewReplacer("databases", "apps", "main", "shop").Replace(hasMain)), put(apps, consumer, "shop", hasMain))
	free := []clientv3.Op{put(databases, consumer, "main", ""), put(apps, consumer, "reader", "")}

	for obstacle, cause := range map[string]clientv3.Op{
		"the annotation " + v1alpha1.AnnotationProtected + " protects it": putMain(consumer, `"annotations": {"`+v1alpha1.AnnotationProtected+`": "true"}`),
		"App default/reader uses it":                                      put(apps, consumer, "reader", readsMain),
	} {
		r.write(free...)
		r.write(cause)
		want := "its child Database default/main: " + obstacle
		for _, options := range []metav1.DeleteOptions{{DryRun: []string{metav1.DryRunAll}}, {}} {
			if err := deleteWhole(options); !apierrors.IsConflict(err) || !strings.Contains(err.Error(), want) {
				t.Errorf("with the dry run %v: %v, want 409 with %q", options.DryRun, err, want)
			}
		}
		whole, err := r.catalog.Storage(apps).Records.Get(ctx, v1alpha1.InstanceKey{Export: apps, Cluster: consumer, Namespace: "default", Name: "mall"})
		if err != nil || whole.GetDeletionTimestamp() != nil {
			t.Fatalf("a rejected deletion has left %v, %v", whole, err)
		}
	}
	r.write(free...)
	must(t, deleteWhole(metav1.DeleteOptions{}))
}
