package check

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// TestKeysAreReadAsTheyAreWritten holds parseKey to the keys that storage makes.
func TestKeysAreReadAsTheyAreWritten(t *testing.T) {
	resource := schema.GroupResource{Group: "demo.example.org", Resource: "databases"}
	for _, namespace := range []string{"", "default"} {
		at := etcd.Keys{ExportCluster: "provider1", GroupResource: resource, Namespaced: namespace != ""}
		ctx := request.WithNamespace(etcd.WithCluster(t.Context(), "consumer1"), namespace)
		key, err := at.Key(ctx, "orders")
		if err != nil {
			t.Fatal(err)
		}
		want := location{cluster: "consumer1", GroupResource: resource, namespace: namespace, name: "orders"}
		if exportCluster, got, is := parseKey(strings.TrimPrefix(key, "/")); !is || got != want || exportCluster != "provider1" {
			t.Errorf("%s is read as %+v of %s, %v", key, got, exportCluster, is)
		}
	}
	for _, key := range []string{"since", "installation", "leases/slices/7", "schemas/0123abcd", "values/provider1/databases.demo.example.org/consumer1/orders"} {
		if _, got, is := parseKey(key); is {
			t.Errorf("%s is taken for the API object %+v", key, got)
		}
	}
}
