package blueprint

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// setIdentity compares the export's identity with the stored one, which stays until the provider accepts another, or no instance is left.
// invalid is why kcp rejects the identity, if it does.
func setIdentity(blueprint *v1alpha1.ResourceGraphDefinition, hash string, invalid error) {
	status := &blueprint.Status
	if status.IdentityHash == "" || status.Instances == 0 || blueprint.Annotations[v1alpha1.AnnotationAcceptIdentity] == hash {
		status.IdentityHash = hash
	}
	switch {
	case status.IdentityHash != hash:
		set(blueprint, v1alpha1.ConditionIdentityValid, metav1.ConditionFalse, v1alpha1.ReasonIdentityChanged, fmt.Sprintf(
			"the APIExport has a new identity, so permission claims on this API no longer match: restore its Secret in the namespace kcp-system "+
				"and delete the APIExport, or accept the identity with the annotation %s=%s", v1alpha1.AnnotationAcceptIdentity, hash))
	case invalid != nil:
		set(blueprint, v1alpha1.ConditionIdentityValid, metav1.ConditionFalse, v1alpha1.ReasonIdentityInvalid,
			invalid.Error()+"; restore its Secret in the namespace kcp-system, or delete the APIExport to get a new identity")
	default:
		meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionIdentityValid)
	}
}
