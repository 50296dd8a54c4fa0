package apiserver_test

import (
	"net/http"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/registry/policy"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestUnreadRulesStopOnlyDeletionsThatFindAnInstance(t *testing.T) {
	t.Parallel()
	b := prepare(t)
	b.policies = policy.New(t.Context(), policy.Config{})
	config := configure(t, b.options(t))
	b.serveWidgets(t)
	b.run(t, config)
	b.waitUntil(t, "/readyz")
	ctx := request.WithNamespace(etcd.WithCluster(t.Context(), consumer), "used")
	ctx = request.WithRequestInfo(ctx, &request.RequestInfo{APIGroup: gvr.Group, APIVersion: gvr.Version, Resource: gvr.Resource})
	if _, err := b.store.Main.Create(ctx, widget("one", "small"), nil, &metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{
		"used/widgets": http.StatusServiceUnavailable, "used/widgets/one": http.StatusServiceUnavailable,
		"empty/widgets": http.StatusOK, "empty/widgets/one": http.StatusNotFound,
	} {
		answer, err := b.try(b.client(t, pki.Client, shard), http.MethodDelete, base+consumer.String()+apis+"/namespaces/"+path)
		if err != nil || answer.code != want {
			t.Errorf("%s: got %+v, %v, want %d", path, answer, err, want)
		}
	}
}
