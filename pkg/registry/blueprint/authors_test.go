package blueprint_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestAnAuthorNeedsRightsOnlyForWhatIsReadOrWrittenInTheProvidersWorkspace(t *testing.T) {
	granted := &rights{of: map[string]*rights{"alice": {deny: func(v1alpha1.Target, plane.Right) bool { return true }}}}
	for target, forbidden := range map[v1alpha1.Target]bool{v1alpha1.TargetProvider: true, v1alpha1.TargetHost: false, v1alpha1.TargetConsumer: false} {
		for _, external := range []bool{true, false} {
			err := checkAs(&user.DefaultInfo{Name: "alice"}, granted, node(target, "secrets", external))
			if apierrors.IsForbidden(err) != forbidden || (err != nil) != forbidden {
				t.Errorf("target %s, external %t: got %v", target, external, err)
			}
		}
	}
}
