package wire

import (
	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"
)

// MoveRequest asks to move an instance to the Host that gets the request. It and its MoveResult travel as JSON in the Host's
// annotation v1alpha1.AnnotationMove.
type MoveRequest struct {
	// Export is the name of an APIExport in the Host's workspace.
	Export    string              `json:"export"`
	Cluster   logicalcluster.Name `json:"cluster"`
	Namespace string              `json:"namespace,omitempty"`
	Name      string              `json:"name"`
	UID       types.UID           `json:"uid"`
	// DataRestored is the provider's word that the data is on the new host.
	DataRestored bool `json:"dataRestored,omitempty"`
	// Back undoes an unfinished move instead. Any Host can get this request, since the administrator's host is no object.
	Back bool `json:"back,omitempty"`
}

// MoveResult describes a move that has begun, or would. From and To are the same if there was nothing to begin.
type MoveResult struct {
	From  string     `json:"from"`
	To    string     `json:"to"`
	Steps []MoveStep `json:"steps,omitempty"`
}

// MoveStep is what happens to one object, which has the same name on both hosts.
type MoveStep struct {
	Object  string  `json:"object"`
	Arrival Arrival `json:"arrival"`
	// Stays says that the object is not deleted on the old host.
	Stays bool `json:"stays,omitempty"`
}

// Arrival says how an object gets to the new host.
type Arrival string

const (
	// ArrivalCreate is for an object that krop writes from its template.
	ArrivalCreate Arrival = "Create"
	// ArrivalCopy is ArrivalCreate with the generated values of the old Secret.
	ArrivalCopy Arrival = "Copy"
	// ArrivalSkip is for a finished run, and for a child that the instance no longer wants.
	ArrivalSkip Arrival = "Skip"
	// ArrivalSame says that both hosts have the very same object.
	ArrivalSame Arrival = "Same"
	// ArrivalFound is data that exists on the new host.
	ArrivalFound Arrival = "Found"
	// ArrivalMissing is data that the provider has yet to restore.
	ArrivalMissing Arrival = "Missing"
	// ArrivalUnchecked is data that krop can't look for.
	ArrivalUnchecked Arrival = "Unchecked"
)

// NeedsConfirmation says whether only the provider can know that the object has its data.
func (s MoveStep) NeedsConfirmation() bool {
	return s.Arrival == ArrivalFound || s.Arrival == ArrivalMissing || s.Arrival == ArrivalUnchecked
}
