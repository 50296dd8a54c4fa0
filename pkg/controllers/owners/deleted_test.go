package owners

import (
	"strconv"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestKcpLearnsOnlyOfDeletionsThatCascade(t *testing.T) {
	c := New(Config{IsOurs: func(logicalcluster.Name) bool { return false }})
	key, deleted := v1alpha1.InstanceKey{Cluster: "one", Name: "db"}, &unstructured.Unstructured{}
	deleted.SetDeletionTimestamp(new(metav1.Now()))
	orphaning := deleted.DeepCopy()
	v1alpha1.Annotate(orphaning, v1alpha1.AnnotationOrphanChildren, "true")
	for step, last := range []*unstructured.Unstructured{{}, deleted, orphaning, deleted} {
		if c.Gone(key, last); c.WasDeleted(key) != (last == deleted) {
			t.Errorf("step %d: deleted is %t", step, c.WasDeleted(key))
		}
	}
	for i := range maxDeleted {
		c.Gone(v1alpha1.InstanceKey{Cluster: "other", Name: strconv.Itoa(i)}, deleted)
	}
	if c.WasDeleted(key) {
		t.Error("the memory has no bound")
	}
}
