package instance

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func TestOnlyADeletionPastANewFinalizerHasEscaped(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*metav1.ObjectMeta)
		want   bool
	}{
		"past a new finalizer":    {func(*metav1.ObjectMeta) {}, true},
		"without the finalizer":   {func(last *metav1.ObjectMeta) { last.Finalizers = []string{"example.org/other"} }, false},
		"the finalizer is forced": {func(last *metav1.ObjectMeta) { last.DeletionTimestamp = new(metav1.Now()) }, false},
		"removed from etcd":       {func(last *metav1.ObjectMeta) { last.ManagedFields[0].Time.Time = time.Now().Add(-escapeWindow) }, false},
	} {
		last := &metav1.ObjectMeta{Name: "a", Finalizers: []string{api.Finalizer}, ManagedFields: []metav1.ManagedFieldsEntry{
			{Manager: api.Name, Time: new(metav1.Now())}, {Manager: api.Name, Subresource: "status", Time: new(metav1.Now())},
		}}
		c.change(last)
		if got := Escaped(last) != nil; got != c.want {
			t.Errorf("%s: escaped is %v", name, got)
		}
	}
}
