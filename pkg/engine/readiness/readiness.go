// Package readiness decides whether a child works, alike for an instance's status, for rollouts and for krop test. It has no client and
// no clock.
package readiness

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Opinion is what somebody other than the child says about its readiness.
type Opinion int

// The opinions.
const (
	NoOpinion Opinion = iota
	SaysReady
	SaysNotReady
)

// Input is an existing child, and all that is said about it.
type Input struct {
	Object *unstructured.Unstructured
	// Known is the row of its kind; may be nil.
	Known *knownkinds.Row
	// ReadyWhen is the result of the author's expressions. ReadsGeneration says that they read an observedGeneration.
	ReadyWhen       Opinion
	ReadsGeneration bool
	// Function is what the pipeline says. NeedsFunction says that the child is not ready while it says nothing.
	Function      Opinion
	NeedsFunction bool
	// Installed is nil unless the child is a release.
	Installed *Installed
}

// Level is how far a child is.
type Level int

const (
	// NotReady children may still become ready.
	NotReady Level = iota
	// Failed children report that their controller has given up.
	Failed
	// Unchecked children count as ready, since nothing says whether they are.
	Unchecked
	// Ready children work.
	Ready
)

// Report is the readiness of a child. Each text may be empty.
type Report struct {
	Level Level
	// Summary is in krop's words, and Reason is one word of the controller's. Consumers may see both.
	Summary, Reason string
	// Message is the controller's. It may name objects of other tenants.
	Message string
	// IsOutdated says that Summary is only about generations, so that a reason tells more.
	IsOutdated bool
}

// CountsAsReady says whether the instance need not wait for the child.
func (r Report) CountsAsReady() bool { return r.Level == Ready || r.Level == Unchecked }

// Of decides whether a child is ready. One whose status describes an earlier spec is not. Otherwise the first of these decides:
// readyWhen, the pipeline, and the child's status, as its row and kstatus read it. With that of a release, its workloads count too.
func Of(input Input) Report {
	status := statusOf(input.Object, input.Known)
	switch {
	case input.ReadyWhen == SaysNotReady:
		return Report{Reason: status.ownReason()}
	case !input.ReadsGeneration && status.isOutdated():
		// Some controllers only report a generation that has succeeded, so the reason may well be about the present one.
		return Report{Reason: status.ownReason(), IsOutdated: true, Summary: fmt.Sprintf("%s generation is %d, but latest observed generation is %d",
			input.Object.GetKind(), input.Object.GetGeneration(), status.observed)}
	case input.ReadyWhen == SaysReady, input.Function == SaysReady:
		return Report{Level: Ready}
	}
	own := status.report()
	if own.CountsAsReady() {
		own = input.Installed.report(own)
	}
	switch {
	case !own.CountsAsReady():
		return own
	case input.Function == SaysNotReady:
		return Report{Summary: "says the pipeline"}
	case input.NeedsFunction:
		return Report{Summary: "no function has marked it ready"}
	default:
		return own
	}
}
