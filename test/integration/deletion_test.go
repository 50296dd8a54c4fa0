package integration

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

func TestNamespaceDeletionTakesInstancesAndTheirChildrenAlong(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "namespaces")
	inTeam := newInstanceIn(t, consumer, "team", "doomed")
	provider.child(configMaps, inTeam, "far")
	must(t, consumer.Resource(namespaces).Delete(t.Context(), "team", metav1.DeleteOptions{}))
	eventually(t, "the namespace is gone, and everything with it", func() error {
		_, err := consumer.Resource(namespaces).Get(t.Context(), "team", metav1.GetOptions{})
		if !apierrors.IsNotFound(err) {
			return fmt.Errorf("the namespace: %v", err)
		}
		return nothingOf(inTeam, provider)
	})
}

func TestInstanceIsRefusedInNamespaceThatIsNotThere(t *testing.T) {
	t.Parallel()
	_, consumer := theOffers(t), newConsumer(t, "nowhere")
	lost := bundle("lost", nil)
	lost.SetNamespace("nowhere")
	_, err := consumer.Resource(bundles).Namespace("nowhere").Create(t.Context(), lost, metav1.CreateOptions{})
	if !apierrors.IsNotFound(err) {
		t.Fatalf("the answer is %v, want 404 for the namespace", err)
	}
}

// TestClaimOnNamespacesIsNeededToCreate and not to change what was created while it was accepted.
func TestClaimOnNamespacesIsNeededToCreate(t *testing.T) {
	t.Parallel()
	_, consumer := theOffers(t), newConsumer(t, "unseen")
	consumer.create(bundle("before", nil))
	const rejection = `[{"op":"test","path":"/spec/permissionClaims/2/resource","value":"namespaces"},{"op":"replace","path":"/spec/permissionClaims/2/state","value":"Rejected"}]`
	consumer.kubectl("patch", "apibinding", "bundles", "--type=json", "-p", rejection)
	lost := bundle("lost", nil)
	lost.SetNamespace("nowhere")
	eventually(t, "creating names the claim", func() error {
		_, err := consumer.Resource(bundles).Namespace("nowhere").Create(t.Context(), lost, metav1.CreateOptions{})
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), `accept the permission claim on namespaces in the APIBinding: {group: "", resource: namespaces, verbs: [get], state: Accepted`) {
			return fmt.Errorf("the answer is %v, want 403 that names the claim", err)
		}
		return nil
	})
	consumer.patch(bundles, "before", `{"spec":{"text":"changed"}}`)
	must(t, consumer.has(configMaps, "before", "changed", "data", "text"))
}

func TestInstanceIsRefusedInTerminatingNamespace(t *testing.T) {
	t.Parallel()
	_, consumer := theOffers(t), newConsumer(t, "terminating")
	held := newInstanceIn(t, consumer, "ending", "held")
	sealed, err := consumer.Resource(secrets).Namespace("ending").List(t.Context(), nodeSelector(held, "sealed"))
	must(t, err)
	hold := []byte(`{"metadata":{"finalizers":["example.org/hold"]}}`)
	name := sealed.Items[0].GetName()
	_, err = consumer.Resource(secrets).Namespace("ending").Patch(t.Context(), name, mergePatch, hold, metav1.PatchOptions{})
	must(t, err)
	must(t, consumer.Resource(namespaces).Delete(t.Context(), "ending", metav1.DeleteOptions{}))
	late := bundle("late", nil)
	late.SetNamespace("ending")
	_, err = consumer.Resource(bundles).Namespace("ending").Create(t.Context(), late, metav1.CreateOptions{})
	if !apierrors.HasStatusCause(err, "NamespaceTerminating") {
		t.Errorf("the answer is %v, want 403 because the namespace is terminating", err)
	}
	free := []byte(`{"metadata":{"finalizers":null}}`)
	_, err = consumer.Resource(secrets).Namespace("ending").Patch(t.Context(), name, mergePatch, free, metav1.PatchOptions{})
	must(t, err)
	eventually(t, "the namespace is gone", func() error {
		_, err := consumer.Resource(namespaces).Get(t.Context(), "ending", metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("the namespace: %v", err)
	})
}

func TestUnbindReclaimsChildrenAtTheProvider(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "unbinds")
	created := consumer.create(bundle("left", nil))
	provider.child(configMaps, created, "far")
	consumer.kubectl("delete", "apibinding", "bundles", "--timeout=60s")
	eventually(t, "the provider's children are gone", func() error { return nothingOf(created, provider) })
}

// newInstanceIn makes a namespace and an instance in it.
func newInstanceIn(t *testing.T, consumer actor, space, name string) *unstructured.Unstructured {
	t.Helper()
	made := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": space},
	}}
	_, err := consumer.Resource(namespaces).Create(t.Context(), made, metav1.CreateOptions{})
	must(t, err)
	instance := bundle(name, nil)
	instance.SetNamespace(space)
	created, err := consumer.Resource(bundles).Namespace(space).Create(t.Context(), instance, metav1.CreateOptions{})
	must(t, err)
	return created
}

// bindAgain makes another binding like the one that there is.
func (a actor) bindAgain(name string) {
	a.t.Helper()
	old, err := a.Resource(bindings).Get(a.t.Context(), "bundles", metav1.GetOptions{})
	must(a.t, err)
	successor := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": old.GetAPIVersion(), "kind": old.GetKind(), "metadata": map[string]any{"name": name}, "spec": old.Object["spec"],
	}}
	_, err = a.Resource(bindings).Create(a.t.Context(), successor, metav1.CreateOptions{})
	must(a.t, err)
}

func TestASuccessorOfABindingTakesOverInstancesAndChildren(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "successors")
	kept := consumer.create(bundle("kept", nil))
	near, far := consumer.get(configMaps, "kept"), provider.child(configMaps, kept, "far")

	consumer.bindAgain("successor")
	eventually(t, "both bindings own the child", func() error {
		if owners := consumer.get(configMaps, "kept").GetOwnerReferences(); len(owners) != 2 {
			return fmt.Errorf("the owners are %v", owners)
		}
		return nil
	})
	must(t, consumer.Resource(bindings).Delete(t.Context(), "bundles", metav1.DeleteOptions{}))
	consumer.awaitBound("successor")
	eventually(t, "the successor alone owns the child", func() error {
		return consumer.ownsByBinding(consumer.get(configMaps, "kept"), "successor")
	})
	if consumer.get(bundles, "kept").GetUID() != kept.GetUID() || consumer.get(configMaps, "kept").GetUID() != near.GetUID() ||
		provider.child(configMaps, kept, "far").GetUID() != far.GetUID() {
		t.Error("something was deleted and created anew")
	}
}

// TestABindingIsReplacedAtOnce deletes the old binding as docs/consumers/bind-an-api.md says, before krop can have made the new one an owner of the
// children. Without orphaning, kcp would delete most of them.
func TestABindingIsReplacedAtOnce(t *testing.T) {
	t.Parallel()
	theOffers(t)
	consumer := newConsumer(t, "replaces")
	const count = 20
	before := map[string]types.UID{}
	for i := range count {
		name := fmt.Sprintf("kept-%d", i)
		consumer.create(bundle(name, nil))
		before[name] = consumer.get(configMaps, name).GetUID()
	}
	consumer.bindAgain("successor")
	consumer.kubectl("delete", "apibinding", "bundles", "--cascade=orphan", "--timeout=60s")
	consumer.awaitBound("successor")
	for name, uid := range before {
		eventually(t, "the successor owns the child", func() error {
			return consumer.ownsByBinding(consumer.get(configMaps, name), "successor")
		})
		if consumer.get(configMaps, name).GetUID() != uid {
			t.Errorf("%s was deleted and created anew", name)
		}
	}
}
