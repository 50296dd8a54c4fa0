package kcp

import (
	"fmt"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// checkIdentity fails if kcp can't verify the export's identity by its Secret.
func checkIdentity(export *apisv1alpha2.APIExport) error {
	for _, condition := range export.Status.Conditions {
		if condition.Type == apisv1alpha2.APIExportIdentityValid && condition.Status == corev1.ConditionFalse {
			return fmt.Errorf("%w: %s", v1alpha1.ErrIdentityInvalid, condition.Message)
		}
	}
	return nil
}
