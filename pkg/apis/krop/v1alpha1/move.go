package v1alpha1

// AnnotationMove, in an update of a Host, is the request of krop move. The answer has the result in its place. It is never stored.
const AnnotationMove = Prefix + "move"

// CauseInstanceMoved says that the child's instance is on another host now.
const CauseInstanceMoved Cause = "InstanceMoved"

// Move is what an instance still has on the host that it is leaving.
type Move struct {
	// from is that Host. Empty means the administrator's host.
	From string `json:"from,omitempty" description:"That Host; absent for the administrator's host."`
	// back says that this move undoes one that has not finished.
	Back bool `json:"back,omitempty" description:"Whether this move undoes one that has not finished."`
	// resources are the children there, as the inventory had them.
	//
	// +listType=atomic
	Resources []ComposedResource `json:"resources,omitempty" description:"The children there, as the inventory had them."`
}
