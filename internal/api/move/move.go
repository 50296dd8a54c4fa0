// Package move has what krop move and the server exchange, as JSON in the annotation v1alpha1.AnnotationMove of a Host.
package move

import (
	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/types"
)

// Request asks to move an instance to the Host that gets the request.
type Request struct {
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

// Result describes a move that has begun, or would. From and To are the same if there was nothing to begin.
type Result struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Steps []Step `json:"steps,omitempty"`
}

// Step is what happens to one object, which has the same name on both hosts.
type Step struct {
	Object  string  `json:"object"`
	Arrival Arrival `json:"arrival"`
	// Stays says that the object is not deleted on the old host.
	Stays bool `json:"stays,omitempty"`
}

// Arrival says how an object gets to the new host.
type Arrival string

const (
	// Create is for an object that krop writes from its template.
	Create Arrival = "Create"
	// Copy is Create with the generated values of the old Secret.
	Copy Arrival = "Copy"
	// Skip is for a finished run, and for a child that the instance no longer wants.
	Skip Arrival = "Skip"
	// Same says that both hosts have the very same object.
	Same Arrival = "Same"
	// Found is data that exists on the new host.
	Found Arrival = "Found"
	// Missing is data that the provider has yet to restore.
	Missing Arrival = "Missing"
	// Unchecked is data that krop can't look for.
	Unchecked Arrival = "Unchecked"
)

// NeedsConfirmation says whether only the provider can know that the object has its data.
func (s Step) NeedsConfirmation() bool {
	return s.Arrival == Found || s.Arrival == Missing || s.Arrival == Unchecked
}
