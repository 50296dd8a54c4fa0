package cli

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestAPlanHasTheModeOfTheLastApply(t *testing.T) {
	entry := func(manager string, operation metav1.ManagedFieldsOperationType, field string, second int64) metav1.ManagedFieldsEntry {
		return metav1.ManagedFieldsEntry{
			Manager: manager, Operation: operation, Time: new(metav1.NewTime(time.Unix(second, 0))), FieldsV1: metav1.NewFieldsV1(`{"f:` + field + `": {}}`),
		}
	}
	flux, label := entry("flux", "Apply", "spec", 2), entry("labeller", "Apply", "metadata", 4)
	edit, parent := entry("kubectl-edit", "Update", "spec", 4), entry("krop", "Apply", "spec", 4)
	for name, c := range map[string]struct {
		options planOptions
		entries []metav1.ManagedFieldsEntry
		want    string
	}{
		"never applied":          {entries: []metav1.ManagedFieldsEntry{edit}},
		"by Flux, and then some": {entries: []metav1.ManagedFieldsEntry{flux, label, edit, parent}, want: "flux"},
		"client-side before":     {entries: []metav1.ManagedFieldsEntry{flux, entry(clientSideManager, "Update", "spec", 1)}, want: "flux"},
		"client-side since":      {entries: []metav1.ManagedFieldsEntry{flux, entry(clientSideManager, "Update", "spec", 3)}},
		"--server-side=false":    {options: planOptions{hasMode: true}, entries: []metav1.ManagedFieldsEntry{flux}},
		"--server-side":          {options: planOptions{hasMode: true, serverSide: true}, entries: []metav1.ManagedFieldsEntry{flux}, want: "kubectl"},
	} {
		live := &unstructured.Unstructured{}
		live.SetManagedFields(c.entries)
		if got := c.options.applier(live); got != c.want {
			t.Errorf("%s: got the manager %q, want %q", name, got, c.want)
		}
	}
}
