package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// NotReadyInstances says which instances of a blueprint are not ready.
type NotReadyInstances struct {
	// count is the number of instances that are not ready, including those that are being deleted.
	Count int64 `json:"count"`

	// instances has at most ten of them, from as many consumers as possible. Failed ones come first, and then those that have
	// waited longest. krop consumers --not-ready lists all.
	//
	// +optional
	// +listType=atomic
	Instances []NotReadyInstance `json:"instances,omitempty"`
}

// NotReadyInstance is an instance that is not ready, with the cause that its consumer sees.
type NotReadyInstance struct {
	// workspace is the id of the consumer's workspace.
	Workspace string `json:"workspace"`

	// namespace of the instance; empty if its kind is cluster-scoped.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// name of the instance.
	Name string `json:"name"`

	// state is the instance's status.state, such as IN_PROGRESS, ERROR or DELETING.
	//
	// +optional
	State Summary `json:"state,omitempty"`

	// reason is that of the instance's condition Ready.
	//
	// +optional
	Reason string `json:"reason,omitempty"`

	// message is that of the instance's condition Ready. A long one is cut off.
	//
	// +optional
	Message string `json:"message,omitempty"`

	// since is when the instance stopped being ready, or else when it was created.
	//
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
}
