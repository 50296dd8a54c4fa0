package compose_test

import (
	"context"
	"slices"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/plane"
)

// bindings are a consumer's, by name. All claims are accepted.
type bindings struct {
	unaccepted
	names []string
	// deleting says that they are being deleted, which Owners has not noticed.
	deleting bool
	// err is why Owners fails.
	err error
}

func (b *bindings) Owners(context.Context, v1alpha1.ExportKey, logicalcluster.Name) ([]metav1.OwnerReference, error) {
	var owners []metav1.OwnerReference
	for _, name := range b.names {
		owners = append(owners, metav1.OwnerReference{APIVersion: "apis.kcp.io/v1alpha2", Kind: "APIBinding", Name: name, UID: types.UID("uid-" + name)})
	}
	return owners, b.err
}

func (b *bindings) ConfirmOwners(context.Context, v1alpha1.ExportKey, logicalcluster.Name, []metav1.OwnerReference) error {
	if b.deleting {
		return plane.ErrNotReachable
	}
	return nil
}

const withSettings = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org}
  resources:
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: settings, namespace: CONSUMER}
`

// TestABindingThatHasOrphanedAChildDoesNotOwnItAgain removes the owner as kcp does for --cascade=orphan.
func TestABindingThatHasOrphanedAChildDoesNotOwnItAgain(t *testing.T) {
	f := newFixture(t, withSettings, map[string]any{})
	consumer := &bindings{names: []string{"old"}}
	f.composer = compose.New(f.planes, consumer)
	f.write()
	children := f.client.CoreV1().ConfigMaps(f.consumerNamespace)
	owners := func() []metav1.OwnerReference {
		t.Helper()
		child, err := children.Get(t.Context(), "settings", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return child.OwnerReferences
	}

	consumer.deleting = true
	if _, err := children.Patch(t.Context(), "settings", types.MergePatchType, []byte(`{"metadata": {"ownerReferences": null}}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	if result, err := f.composer.Apply(t.Context(), f.request(), f.store); err != nil || result.Err == nil {
		t.Errorf("got %+v and %v, want a result that asks for another try", result, err)
	}
	if got := owners(); len(got) > 0 {
		t.Fatalf("the owners are %v, so kcp would delete the child", got)
	}

	consumer.names, consumer.deleting = []string{"new"}, false
	f.apply()
	if got := owners(); len(got) != 1 || got[0].Name != "new" {
		t.Errorf("the owners are %v, want the new binding", got)
	}
}

// TestChildrenBelongToTheBindingsOfTheirConsumer replaces a binding by another, and then lets that wait for a successor.
// The last two steps begin with a child that was restored from another workspace.
func TestChildrenBelongToTheBindingsOfTheirConsumer(t *testing.T) {
	f := newFixture(t, withSettings, map[string]any{})
	consumer := &bindings{}
	f.composer = compose.New(f.planes, consumer)
	consumer.names = []string{"old"}
	f.admit()
	for step, names := range [][]string{{"old"}, {"old", "successor"}, {"successor"}, {}, {"new"}, {}} {
		consumer.names = names
		f.apply()
		child, err := f.client.CoreV1().ConfigMaps(f.consumerNamespace).Get(t.Context(), "settings", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if !slices.ContainsFunc(child.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.Name == name }) {
				t.Errorf("the owners are %v, want %v", child.OwnerReferences, names)
			}
		}
		if len(names) == 0 && len(child.OwnerReferences) > 0 {
			t.Errorf("the owners are %v, want none", child.OwnerReferences)
		}
		restored := metav1.OwnerReference{APIVersion: "apis.kcp.io/v1alpha2", Kind: "APIBinding", Name: "elsewhere", UID: "uid-elsewhere"}
		if slices.Contains(child.OwnerReferences, restored) {
			t.Errorf("the owners are %v, want none of another workspace", child.OwnerReferences)
		}
		if step < 3 {
			continue
		}
		child.OwnerReferences = []metav1.OwnerReference{restored}
		if _, err := f.client.CoreV1().ConfigMaps(child.Namespace).Update(t.Context(), child, metav1.UpdateOptions{FieldManager: "restore"}); err != nil {
			t.Fatal(err)
		}
	}
}
