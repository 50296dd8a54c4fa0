// Package reasons has the one table of the reasons of instances and their rows. The summary of an instance, krop why, krop consumers and
// the page read it. A new reason needs a constant in pkg/apis, an entry in table.go, and a row in docs/reference/errors.md.
package reasons

import (
	"iter"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// OfEarlierSpec is in the cause of a row if the failing Pod of a StatefulSet lacks the latest change, which may be its correction.
const OfEarlierSpec = " with an earlier spec"

// Entry is all that is said of a reason, apart from the message that comes with it.
type Entry struct {
	// Phrase stands for the reason where there is no room for a message. It begins in lower case.
	Phrase string
	Class  Class
	Advice Advice
	// Elsewhere replaces Advice for an object outside of the reader's workspace, if it is set.
	Elsewhere Advice
	// Notice is the type of the condition that has this reason beside Ready, if krop why quotes it also for a ready instance.
	Notice string
	// ProvidersSee lists a notice in krop consumers and in the blueprint's status. Providers always see why an instance is not ready.
	ProvidersSee bool
}

// Class says how much attention a reason gets among others.
type Class int

const (
	// Plain reasons say no more than the state does.
	Plain Class = iota
	// Passing reasons end without anybody's help. They are named last.
	Passing
	// Specific reasons say more than the state, so the page shows their phrase beside it.
	Specific
	// Obstacle reasons last until somebody removes what is in the way. The column BLOCKED BY names them first.
	Obstacle
	// PodFault reasons need attention, whatever the state of the row.
	PodFault
	// Pipeline reasons are the same for all produced children.
	Pipeline
)

// Advice is what the reader of krop why can do. A Text alone is enough.
type Advice struct {
	Text   string
	Action Action
}

// Action completes an Advice with what only the instance and the row can tell.
type Action int

// These add a command to the text.
const (
	EditInstance Action = iota + 1
	EditObject
	ShowObject
	DescribeQuotas
	// RepairPod adds whom to tell, and leads to the logs if there are any.
	RepairPod
)

// These choose the words too.
const (
	// ByState traces the values of a failed row, and otherwise leads to whoever has to make the object ready.
	ByState Action = iota + RepairPod + 1
	// InMessage adds nothing, since the message says all.
	InMessage
	AcceptClaim
	AskForRight
	AwaitPlane
	BindKind
	ConfirmRestore
	CreateReference
	ResolveConflict
	Resume
	ShowSyncError
	TraceValue
)

// Of returns the entry of a reason. One that only a later release knows is explained by its state.
func Of(reason string) Entry {
	if entry, isKnown := table[reason]; isKnown {
		return entry
	}
	return Entry{Advice: byState}
}

// All yields the table in no order.
func All() iter.Seq2[string, Entry] { return maps.All(table) }

// IsNotice says whether a condition is one of krop's notices. An author's condition may have the same type, or the same reason.
func IsNotice(condition metav1.Condition) bool {
	return condition.Status == metav1.ConditionTrue && condition.Type == Of(condition.Reason).Notice
}
