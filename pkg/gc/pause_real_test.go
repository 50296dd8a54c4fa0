package gc_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/gc"
)

func TestAnInstanceThatIsCreatedPausedGetsItsChildrenLater(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(serverNode))
	w.controller(gc.InstanceConfig{})
	edit := func(change func(*unstructured.Unstructured)) {
		eventually(t, "the edit is stored", func() bool {
			db := w.get("db")
			change(db)
			_, _, err := w.storage().Update(w.ctx, "db", rest.DefaultUpdatedObjectInfo(db), nil, nil, false, &metav1.UpdateOptions{})
			return err == nil
		})
	}
	awaitSynced := func(reason string) {
		eventually(t, "Synced has the reason "+reason, func() bool {
			synced := meta.FindStatusCondition(must(engine.StatusConditions(w.get("db")))(t), v1alpha1.ConditionSynced)
			return synced != nil && synced.Reason == reason
		})
	}

	must(w.storage().Create(w.ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.org/v1", "kind": "Database",
		"metadata": map[string]any{"name": "db", "namespace": w.namespace, "annotations": map[string]any{"kro.run/reconcile": "Suspended"}},
		"spec":     map[string]any{"size": int64(1)},
	}}, nil, &metav1.CreateOptions{}))(t)
	awaitSynced(v1alpha1.ReasonPaused)
	edit(func(db *unstructured.Unstructured) { db.Object["spec"] = map[string]any{"size": int64(2)} })
	if written := must(w.admin.Resource(servers).Namespace(w.namespace).List(t.Context(), metav1.ListOptions{}))(t); len(written.Items) > 0 {
		t.Fatalf("the paused instance has the children %v", written.Items)
	}

	edit(func(db *unstructured.Unstructured) {
		unstructured.RemoveNestedField(db.Object, "metadata", "annotations", "kro.run/reconcile")
	})
	eventually(t, "the child has the value that was set during the pause", func() bool {
		server, _ := w.child("db", "server")
		if server == nil {
			return false
		}
		size, _, _ := unstructured.NestedInt64(server.Object, "spec", "size")
		return size == 2
	})
	awaitSynced(v1alpha1.ReasonComplete)
}
