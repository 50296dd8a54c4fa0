package deletion

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/engine"
)

func TestOnlyObjectsOfControllersInheritMarks(t *testing.T) {
	const instance, other = "00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002"
	for name, c := range map[string]struct {
		managers                         []string
		controlled, namesAbsent, inherit bool
	}{
		"an orphaned child":                     {managers: []string{engine.FieldManager(instance), "kubectl"}, namesAbsent: true},
		"a child that has got a controller":     {managers: []string{engine.FieldManager(instance)}, controlled: true},
		"a restored child":                      {managers: []string{"velero"}, namesAbsent: true},
		"Endpoints of an orphaned Service":      {managers: []string{"kube-controller-manager"}, inherit: true},
		"a ReplicaSet of an orphaned workload":  {managers: []string{"kube-controller-manager"}, controlled: true, namesAbsent: true, inherit: true},
		"an object that another instance wrote": {managers: []string{engine.FieldManager(instance), engine.FieldManager(other)}, inherit: true},
	} {
		object := &metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{{Controller: &c.controlled}}}
		for _, manager := range c.managers {
			object.ManagedFields = append(object.ManagedFields, metav1.ManagedFieldsEntry{Manager: manager})
		}
		if got := InheritsMarks(object, instance, c.namesAbsent); got != c.inherit {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
