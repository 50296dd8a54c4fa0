package v1alpha1

import "k8s.io/apimachinery/pkg/types"

// ComposedReference is what an instance only reads (externalRef): one object, or those that a selector picks. krop neither writes nor
// deletes them. Of objects outside the consumer's workspace, neither names nor numbers are told, and no messages, which would name them.
type ComposedReference struct {
	// id of the node in the blueprint.
	ID string `json:"id"`
	// target is the plane that is read.
	Target Target `json:"target"`
	// apiVersion of what is read.
	APIVersion string `json:"apiVersion"`
	// kind of what is read.
	Kind string `json:"kind"`
	// resource is the plural resource name of what is read.
	Resource string `json:"resource,omitempty"`
	// namespace of an object in the consumer's workspace that is found by name.
	Namespace string `json:"namespace,omitempty"`
	// name of an object in the consumer's workspace that is found by name.
	Name string `json:"name,omitempty"`
	// uid of that object; empty if it doesn't exist.
	UID types.UID `json:"uid,omitempty"`
	// found is how many objects a selector has picked in the consumer's workspace.
	Found *int32 `json:"found,omitempty"`
	// state is Pending if the object doesn't exist, Failed if it can't be read, and Applied if it exists and doesn't satisfy readyWhen.
	// Otherwise it is Ready, or Ignored.
	State State `json:"state"`
	// waitingFor names what a pending reference waits for.
	WaitingFor string `json:"waitingFor,omitempty"`
	// reason says why the reference is in this state, as in resources.
	Reason string `json:"reason,omitempty"`
	// details has the values that the message names.
	Details *RowDetails `json:"details,omitempty"`
	// message explains state.
	Message string `json:"message,omitempty"`
	// dependsOn is what the reference's own expressions read of other nodes, as in resources.
	//
	// +listType=atomic
	DependsOn []string `json:"dependsOn,omitempty"`
}
