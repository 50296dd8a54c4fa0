package engine

import (
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// IsOfOtherProvider says whether krop has written an object on a host for another provider, even if it has released it since.
func IsOfOtherProvider(object metav1.Object, own logicalcluster.Name) bool {
	annotations := object.GetAnnotations()
	marks := []string{object.GetLabels()[v1alpha1.LabelProviderCluster], annotations[v1alpha1.AnnotationInstance], annotations[v1alpha1.AnnotationReleasedBy]}
	return slices.ContainsFunc(marks, func(mark string) bool {
		provider, _, _ := strings.Cut(mark, "/") // an instance's key begins with it
		return provider != "" && provider != own.String()
	})
}
