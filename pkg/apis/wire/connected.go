package wire

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

const (
	// AnnotationClusterUID names the connected cluster that owns an object in the workspace.
	AnnotationClusterUID = "core.kbind.io/consumer-cluster-uid"
	// CauseTypeUserStays, in a rejected deletion, says that a user of the instance will outlast the instance's namespace in the cluster.
	CauseTypeUserStays metav1.CauseType = "UserStays"
)

// ConnectedClusterOf is empty if no cluster owns the object.
func ConnectedClusterOf(object metav1.Object) string {
	return object.GetAnnotations()[AnnotationClusterUID]
}
