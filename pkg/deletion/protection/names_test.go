package protection_test

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAnOrderReadsEtcdOnceForTheNamesOfAllAPIs(t *testing.T) {
	isolated := engine.Isolation{Provider: "provider", Consumer: consumer}.Namespace("default")
	for _, namespace := range []string{isolated, "shared"} {
		var exports []v1alpha1.ExportKey
		for i := range 12 {
			exports = append(exports, v1alpha1.ExportKey{Cluster: "provider", Name: fmt.Sprintf("api%ds.example.org", i)})
		}
		r := newReplica(t, newEtcd(t), exports...)
		r.runIndex()
		takes := func(name string) bool {
			t.Helper()
			var done work
			child := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: schema.GroupResource{Resource: "configmaps"}, Namespace: namespace, Name: name}
			order := v1alpha1.InstanceKey{Export: exports[0], Cluster: consumer, Namespace: "default", Name: "new"}
			taken, err := r.catalog.TakenNamesOn(context.WithValue(t.Context(), workKey{}, &done), order, "", sets.New(child))
			must(t, err)
			if done.etcdReads != 1 {
				t.Errorf("in %s: %d reads of etcd", namespace, done.etcdReads)
			}
			return taken.Has(child)
		}
		for _, export := range exports {
			eventually(t, "the cache is filled", func() bool {
				_, err := r.catalog.Storage(export).Records.ListIn(t.Context(), consumer)
				return err == nil
			})
		}
		for i, export := range exports {
			name := fmt.Sprint("child", i)
			before := takes(name)
			r.write(put(export, consumer, "other", fmt.Sprintf(
				`"resources": [{"id": "c", "target": "host", "apiVersion": "v1", "kind": "ConfigMap", "resource": "configmaps", "namespace": %q, "name": %q}]`, namespace, name)))
			if after := takes(name); before || !after {
				t.Errorf("%s in %s is taken before its write: %t, and right after it: %t", name, namespace, before, after)
			}
		}
	}
}
