package integration

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// editedBackup removes fields from the metadata of all objects in a list.
func editedBackup(t *testing.T, backup string, removed ...string) string {
	t.Helper()
	var list unstructured.UnstructuredList
	must(t, list.UnmarshalJSON([]byte(backup)))
	for _, item := range list.Items {
		for _, field := range removed {
			unstructured.RemoveNestedField(item.Object, "metadata", field)
		}
	}
	edited, err := list.MarshalJSON()
	must(t, err)
	return string(edited)
}

func TestABackupByKubectlIsRestoredHereAndInAnotherWorkspace(t *testing.T) {
	t.Parallel()
	here, there := newConsumer(t, "backedup"), newConsumer(t, "restoredto")
	here.createOwned(bundles, "x")
	here.patch(configMaps, "x", `{"data":{"mine":"kept"}}`)
	unedited := here.kubectl("get", "cm/x", "secret/x-sealed", "bundle/x", "-o=yaml")
	childFirst, instanceFirst := here.kubectl("get", "cm/x", "bundle/x", "-o=json"), here.kubectl("get", "bundle/x", "cm/x", "-o=json")
	here.kubectl("delete", "bundle/x")
	for name, c := range map[string]struct {
		into   actor
		backup string
		// mayBeCollected says that kcp may delete the child before the instance takes it.
		mayBeCollected bool
	}{
		"unedited":                 {here, unedited, false},
		"instance first":           {here, editedBackup(t, instanceFirst, "uid", "resourceVersion"), false},
		"elsewhere unedited":       {there, unedited, true},
		"elsewhere without owners": {there, editedBackup(t, childFirst, "ownerReferences"), false},
		"elsewhere instance first": {there, editedBackup(t, instanceFirst, "uid", "resourceVersion", "ownerReferences"), false},
	} {
		t.Run(name, func(t *testing.T) {
			a := as(t, c.into.user)
			_, err := bed.Kubectl(a.user).Apply(t.Context(), c.backup)
			must(t, err)
			uid := string(a.get(bundles, "x").GetUID())
			eventually(t, "the instance has the child", func() error {
				if err := a.has(configMaps, "x", uid, "metadata", "labels", v1alpha1.LabelInstanceUID); err != nil {
					return err
				}
				return errors.Join(conditionIs(a.get(bundles, "x"), "Synced", "True"), a.ownsByBinding(a.get(configMaps, "x"), "bundles"))
			})
			a.patch(bundles, "x", `{"spec":{"text":"edited"}}`)
			eventually(t, "the child follows", func() error { return a.has(configMaps, "x", "edited", "data", "text") })
			if !c.mayBeCollected {
				must(t, a.has(configMaps, "x", "kept", "data", "mine"))
			}
			a.delete(bundles, "x")
			a.awaitCollected(bundles, "x")
			must(t, a.missing(configMaps, "x"))
		})
	}
}
