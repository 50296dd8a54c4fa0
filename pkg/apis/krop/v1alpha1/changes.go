package v1alpha1

import (
	"encoding/json"
	"fmt"
)

const (
	// ParameterChanges is a query parameter for writes of instances and blueprints with dryRun=All. With the value true, the answer says
	// in status.composition.changes, or in a blueprint's status.changes, what the same write would do without dryRun.
	ParameterChanges = "krop-changes"
	// FieldChanges is the field of status.composition that has Changes, and of a blueprint's status that has BlueprintChanges. It is never
	// stored.
	FieldChanges = "changes"
	// HiddenValue stands for a value of a Secret.
	HiddenValue = "(hidden)"
)

// ChangeAction is what would happen to a child.
type ChangeAction string

const (
	// ActionCreate makes a child.
	ActionCreate ChangeAction = "Create"
	// ActionAdopt takes over an object that exists and belongs to no instance.
	ActionAdopt ChangeAction = "Adopt"
	// ActionUpdate changes a child.
	ActionUpdate ChangeAction = "Update"
	// ActionReplace deletes a child and creates another in its place.
	ActionReplace ChangeAction = "Replace"
	// ActionDelete deletes a child.
	ActionDelete ChangeAction = "Delete"
	// ActionRelease keeps an object that is no longer a child.
	ActionRelease ChangeAction = "Release"
	// ActionWait does nothing yet: something is missing.
	ActionWait ChangeAction = "Wait"
)

// DescribeActions says how often something would happen, as in "3 to create".
func DescribeActions(counts map[ChangeAction]int) (texts []string) {
	for _, of := range []struct {
		action ChangeAction
		text   string
	}{
		{ActionCreate, "to create"}, {ActionAdopt, "to adopt"}, {ActionUpdate, "to change"}, {ActionReplace, "to replace"},
		{ActionDelete, "to delete"}, {ActionRelease, "to release"}, {ActionWait, "waiting"},
	} {
		if counts[of.action] > 0 {
			texts = append(texts, fmt.Sprintf("%d %s", counts[of.action], of.text))
		}
	}
	return texts
}

// Changes is what a write of an instance would do to its children.
//
// +kubebuilder:object:generate=false
type Changes struct {
	// host is the provider's Host that the instance is on, or would be.
	Host string `json:"host,omitempty"`
	// children that would change, or that wait.
	Children []ChildChange `json:"children,omitempty"`
	// unchanged is the number of all others.
	Unchanged int `json:"unchanged"`
}

// ChildChange is what would happen to one child. Of children outside of the consumer's workspace, it has no names and no content.
//
// +kubebuilder:object:generate=false
type ChildChange struct {
	// id of the node in the blueprint.
	ID string `json:"id"`
	// target is the plane the child lives on.
	Target Target `json:"target"`
	// kind of the child.
	Kind string `json:"kind"`
	// namespace and name of the child, as far as they are known.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// action is what would happen.
	Action ChangeAction `json:"action"`
	// anyway says that krop would do all of this without the write too: to revert somebody else's change, for example.
	Anyway bool `json:"anyway,omitempty"`
	// waitingFor names node and path that the child waits for.
	WaitingFor string `json:"waitingFor,omitempty"`
	// message explains the action.
	Message string `json:"message,omitempty"`
	// fields that would change.
	Fields []FieldChange `json:"fields,omitempty"`
	// moreFields is the number of fields that are left out, since the answer would be too large.
	MoreFields int `json:"moreFields,omitempty"`
}

// FieldChange is a field before and after. One that doesn't exist has no value there. Long values are shortened, and those of
// Secrets are hidden.
//
// +kubebuilder:object:generate=false
type FieldChange struct {
	Path string          `json:"path"`
	Old  json.RawMessage `json:"old,omitempty"`
	New  json.RawMessage `json:"new,omitempty"`
	// anyway says that krop would change the field without the write too.
	Anyway bool `json:"anyway,omitempty"`
}
