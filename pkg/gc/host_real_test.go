package gc_test

import (
	"maps"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/gc"
)

// hostedNodes are children on the host, of two dependency levels, and one with the consumer.
const hostedNodes = serverNode + `
  - id: near
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: near}}
  - id: far
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: far, namespace: NAMESPACE}
      data: "${schema.spec.extra ? {'text': 'more', 'extra': 'yes'} : {'text': 'plain'}}"
  - id: sealed
    target: host
    template: {apiVersion: v1, kind: Secret, metadata: {name: sealed, namespace: NAMESPACE}, stringData: {text: "${far.data.text}"}}
  - id: account
    target: host
    includeWhen: ["${schema.spec.extra}"]
    template: {apiVersion: v1, kind: ServiceAccount, metadata: {name: account, namespace: NAMESPACE}}
`

func plainSpec() map[string]any { return map[string]any{"size": int64(3), "extra": false} }

func TestDriftOnTheHostIsRepairedByEvent(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(hostedNodes))
	w.controller(gc.InstanceConfig{})
	w.create("db", plainSpec())
	_, far := w.child("db", "far")
	_, sealed := w.child("db", "sealed")

	w.patch(far.Name, `{"data":{"text":"edited"}}`)
	w.gets("db", "far", "text", "plain")
	if err := w.admin.Resource(sealed.GVR()).Namespace(sealed.Namespace).Delete(t.Context(), sealed.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	w.gets("db", "sealed", "text", "cGxhaW4=")
	w.patch(far.Name, `{"metadata":{"labels":{"`+v1alpha1.LabelProviderCluster+`":null}}}`)
	eventually(t, "a mark that was taken off is back", func() bool {
		return w.object(far).GetLabels()[v1alpha1.LabelProviderCluster] == export.Cluster.String()
	})
}

func TestWhatIsNoLongerWantedOnTheHostGoes(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(hostedNodes))
	w.controller(gc.InstanceConfig{})
	w.create("db", map[string]any{"size": int64(3), "extra": true})
	w.gets("db", "far", "extra", "yes")
	_, far := w.child("db", "far")
	object, account := w.child("db", "account")
	if object == nil {
		t.Fatal("no account")
	}

	w.update("db", false)
	if data, _, _ := unstructured.NestedStringMap(w.object(far).Object, "data"); !maps.Equal(data, map[string]string{"text": "plain"}) {
		t.Errorf("after the request, the child has %v", data)
	}
	eventually(t, "the account is pruned", func() bool { return w.object(account) == nil })
}

func TestObjectOfSomebodyElseOnTheHostIsNotTakenOver(t *testing.T) {
	w := newWorld(t)
	w.publish(w.compile(hostedNodes))
	w.controller(gc.InstanceConfig{})
	w.create("db", plainSpec())
	_, far := w.child("db", "far")
	_, near := w.child("db", "near")
	w.delete("db")
	eventually(t, "the name is free", func() bool { return w.get("db") == nil && w.object(far) == nil })
	w.write(far.Name, nil, map[string]any{"text": "theirs"})
	theirs := w.object(far)

	err := w.tryCreate("db")
	if !apierrors.IsConflict(err) || !strings.Contains(err.Error(), far.Name) || !strings.Contains(err.Error(), "host") {
		t.Fatalf("got %v, want 409 that names plane and object", err)
	}
	if strings.Contains(err.Error(), "it already exists") {
		t.Errorf("the answer says whose the object is: %v", err)
	}
	if w.get("db") != nil || w.object(near) != nil {
		t.Error("the instance or its child with the consumer exists")
	}
	if now := w.object(far); now == nil || now.GetResourceVersion() != theirs.GetResourceVersion() {
		t.Errorf("the object was changed: %v", now)
	}
}

func (w *world) tryCreate(name string) error {
	_, err := w.storage().Create(w.ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.org/v1", "kind": "Database",
		"metadata": map[string]any{"name": name, "namespace": w.namespace},
		"spec":     plainSpec(),
	}}, nil, &metav1.CreateOptions{})
	return err
}
