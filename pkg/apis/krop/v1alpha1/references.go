package v1alpha1

import "k8s.io/apimachinery/pkg/types"

// ComposedReference is what an instance only reads (externalRef): one object, or those that a selector picks. krop neither writes nor
// deletes them. Of objects outside the consumer's workspace, neither names nor numbers are told, and no messages, which would name them.
type ComposedReference struct {
	// id of the node in the blueprint.
	ID string `json:"id" description:"The resource's id in the blueprint."`
	// target is the plane that is read.
	Target Target `json:"target" enum:"consumer,provider,host" description:"The plane that is read."`
	// apiVersion of what is read.
	APIVersion string `json:"apiVersion" description:"The apiVersion of what is read."`
	// kind of what is read.
	Kind string `json:"kind" description:"The kind of what is read."`
	// resource is the plural resource name of what is read.
	Resource string `json:"resource,omitempty" description:"The plural resource name of what is read."`
	// namespace of an object in the consumer's workspace that is found by name.
	Namespace string `json:"namespace,omitempty" description:"The object's namespace, if it is in the consumer's workspace."`
	// name of an object in the consumer's workspace that is found by name.
	Name string `json:"name,omitempty" description:"The object's name, if it is in the consumer's workspace; absent with a selector."`
	// uid of that object; empty if it doesn't exist.
	UID types.UID `json:"uid,omitempty" description:"The object's uid; absent if it doesn't exist."`
	// found is how many objects a selector has picked in the consumer's workspace.
	Found *int32 `json:"found,omitempty" description:"How many objects a selector has picked in the consumer's workspace."`
	// state is Pending if the object doesn't exist, Failed if it can't be read, and Applied if it exists and doesn't satisfy readyWhen.
	// Otherwise it is Ready, or Ignored.
	State State `json:"state" enum:"Pending,Applied,Ready,Ignored,Failed" description:"How the object is: Pending if it doesn't exist."`
	// waitingFor names what a pending reference waits for.
	WaitingFor string `json:"waitingFor,omitempty" description:"The resource and field that a pending reference waits for."`
	// reason says why the reference is in this state, as in resources.
	Reason string `json:"reason,omitempty" description:"Why the reference is in this state, for programs, such as ReferenceMissing."`
	// details has the values that the message names.
	Details *RowDetails `json:"details,omitempty" description:"The values that the message names, for programs."`
	// message explains state.
	Message string `json:"message,omitempty" description:"Why the reference is in this state."`
	// dependsOn is what the reference's own expressions read of other nodes, as in resources.
	//
	// +listType=atomic
	DependsOn []string `json:"dependsOn,omitempty" description:"What the child reads of other resources of the blueprint, such as db.status.endpoint."`
}
