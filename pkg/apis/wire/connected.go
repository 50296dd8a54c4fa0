package wire

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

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

// AnnotationSent, on an instance in the workspace, describes the last state that the agent has sent.
const AnnotationSent = "agent.krop.opendefense.cloud/sent"

// IsRecreated says whether the agent sends an instance that replaces a lost one, or that has come back with a backup of the cluster.
func IsRecreated(instance metav1.Object) bool {
	var sent struct {
		Recreated bool `json:"recreated"`
	}
	return json.Unmarshal([]byte(instance.GetAnnotations()[AnnotationSent]), &sent) == nil && sent.Recreated
}
