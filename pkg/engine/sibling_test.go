package engine

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestASiblingMayDefineAnyGroupThatIsNotBuiltIn(t *testing.T) {
	for group, want := range map[string]bool{
		"example.org": true, "things.k8s.io": true, "things.kubernetes.io": true, "": false, "apps": false, "rbac.authorization.k8s.io": false,
	} {
		if got := MayDefine(&v1alpha1.ResourceGraphDefinition{}, schema.GroupKind{Group: group, Kind: "Thing"}); got != want {
			t.Errorf("%q: got %t", group, got)
		}
	}
}
