// Package diagnosis says in the rows of an inventory why children are not ready. It makes no call.
package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/message/redact"
	"go.opendefense.cloud/krop/pkg/workload"
)

// maxDiagnosed bounds the calls for an instance with a long list of workloads, and what their messages add to its status.
const maxDiagnosed = 32

// Diagnoser explains the rows of one plan.
type Diagnoser struct {
	Plan     *engine.Plan
	Observed engine.Observed
	// Stored is the inventory before the pass.
	Stored []v1alpha1.ComposedResource
	// Causes are known for the children whose Pods were checked.
	Causes workload.Causes
	// Installed has the workloads of the children that are releases.
	Installed map[v1alpha1.ObjectKey]*readiness.Installed
	// IsChanged says whether the pass changes a child, which outdates its stored cause.
	IsChanged func(v1alpha1.ComposedResource) bool
	// Secrets hides values in the messages that are exposed. If it is nil, none is quoted.
	Secrets *redact.Redactor
	// From is the blueprint's schema.from; may be nil.
	From *v1alpha1.KindFields
}

// showsConditions says whether the API has the conditions of a resource. Its Ready gives way to krop's, which quotes it instead.
func (d Diagnoser) showsConditions(id string) bool {
	if d.From == nil || d.From.Resource != id || slices.Contains(d.From.Except, "status.conditions") {
		return false
	}
	return slices.Contains(d.From.Status, "conditions") || slices.Contains(d.From.Status, kindfields.All)
}

// troubledChild is written, and is not ready or not synced.
type troubledChild struct {
	row  *v1alpha1.ComposedResource
	node *engine.NodePlan
	live *unstructured.Unstructured
	// showsConditions exposes their messages, but none of a Pod.
	showsConditions bool
}

func (t troubledChild) mayHavePods() bool {
	return t.row.Target == v1alpha1.TargetHost && t.row.State != v1alpha1.StateReady && !t.node.Managed && workload.MayHavePods(t.node.GVK.GroupKind())
}

// isFailedRun is false for a last step, which never runs again.
func (t troubledChild) isFailedRun() bool {
	return t.row.State == v1alpha1.StateUnhealthy && t.node.UpdatePolicy == v1alpha1.UpdateRunOnce && t.node.BeforeDeletion == 0
}

// troubledChildren are those of which more can be said than the plan does.
func (d Diagnoser) troubledChildren(rows []v1alpha1.ComposedResource) (found []troubledChild) {
	for i := 0; i < len(rows) && len(found) < maxDiagnosed; i++ {
		row := &rows[i]
		isTroubled := row.State == v1alpha1.StateApplied || row.State == v1alpha1.StateUnhealthy || row.Reason == v1alpha1.ReasonNotSynced
		if row.Message == "" || !isTroubled {
			continue
		}
		t := troubledChild{row, d.Plan.Node(v1alpha1.NodeID(row.ID)), d.Observed[row.Key()], d.showsConditions(row.ID)}
		if t.node == nil || t.live == nil {
			continue
		}
		if t.mayHavePods() || row.Nested || t.node.ExposesMessages || t.showsConditions {
			found = append(found, t)
		}
	}
	return found
}

// Explain adds causes and exposed messages to rows. It makes no call.
func (d Diagnoser) Explain(rows []v1alpha1.ComposedResource) {
	for _, t := range d.troubledChildren(rows) {
		cause, isKnown := d.causeOf(t)
		switch {
		case t.row.Nested:
			cause = causeOfNested(t.live)
		case !t.mayHavePods():
			cause = workload.Cause{}
		case !isKnown && d.keepCause(t.row):
			continue
		}
		t.explain(cause, d.Secrets).PutInto(t.row)
	}
	for _, run := range d.unfinishedRuns(rows) {
		d.explainRun(run)
	}
}

// suspects are the objects whose Pods may be the cause: the child, or the workloads of a release.
func (d Diagnoser) suspects(t troubledChild) []*unstructured.Unstructured {
	if installed := d.Installed[t.row.Key()]; installed != nil {
		return installed.Unready()
	}
	return []*unstructured.Unstructured{t.live}
}

// causeOf prefers a failure to a Pod that may only be slow. isKnown is false if a suspect has not been checked, and no other has a cause.
func (d Diagnoser) causeOf(t troubledChild) (cause workload.Cause, isKnown bool) {
	isKnown = true
	for _, suspect := range d.suspects(t) {
		found, isChecked := d.Causes[workload.VersionOf(suspect)]
		if found.IsFailure() {
			return found, true
		}
		cause, isKnown = cmp.Or(cause, found), isKnown && isChecked
	}
	return cause, isKnown || cause.Reason != ""
}

func (t troubledChild) explain(cause workload.Cause, secrets *redact.Redactor) pass.Explanation {
	e := pass.Explanation{Reason: t.row.Reason, Message: t.row.Message, Details: t.row.Details}
	isQuoted := t.row.Target == v1alpha1.TargetConsumer && !t.node.HasReadyWhen // by the plan
	if t.row.Borrowed {                                                         // it shows no logs, and a container's last message may be the end of one
		cause.HasLog, cause.Said = false, ""
	}
	if cause.Reason != "" {
		e.Reason, e.Details = cause.Reason, &v1alpha1.RowDetails{Cause: cause.Summary, HasLogs: cause.HasLog && t.node.ExposesLogs}
		if !isQuoted {
			e.Message = cause.Summary + ", so " + e.Message
		}
	}
	var said []string
	switch {
	case isQuoted || secrets == nil:
	case t.node.ExposesMessages && cause.Said != "":
		said = []string{cause.Said}
	case t.node.ExposesMessages:
		said = workload.Complaints(t.live)
	case t.showsConditions:
		said = workload.ComplaintsInConditions(t.live)
	}
	for i := range said {
		said[i] = quote.Text(secrets.Text(said[i])) // in this order, or a secret may be cut in two
	}
	if len(said) > 0 {
		e.Message += ": " + strings.Join(said, "; ")
	}
	if cause.Reason != "" && t.isFailedRun() {
		e.Message += ". It only runs again when its own template changes"
	}
	return e
}

// keepCause repeats what is stored of an unchanged child until its Pods are checked again, as after a request or a restart.
func (d Diagnoser) keepCause(row *v1alpha1.ComposedResource) bool {
	stored := d.storedRow(*row)
	keeps := stored.Details.BlamesPod() && stored.UID == row.UID && !d.IsChanged(*row)
	if keeps {
		pass.Explanation{Reason: stored.Reason, Message: stored.Message, Details: stored.Details}.PutInto(row)
	}
	return keeps
}

// storedRow is zero for a new child.
func (d Diagnoser) storedRow(row v1alpha1.ComposedResource) v1alpha1.ComposedResource {
	for _, stored := range d.Stored {
		if stored.ID == row.ID && stored.Key() == row.Key() {
			return stored
		}
	}
	return v1alpha1.ComposedResource{}
}

// causeOfNested leaves out the host's text: the nested blueprint may expose it only to the provider of this one.
func causeOfNested(instance *unstructured.Unstructured) workload.Cause {
	composition, _ := engine.CompositionOf(instance) // one that can't be read has no rows
	for _, row := range composition.Resources {
		if row.Details.BlamesPod() {
			return workload.Cause{Reason: row.Reason, Summary: quote.Text(row.Details.Cause)}
		}
	}
	return workload.Cause{}
}

// Unready returns the children whose Pods are worth checking.
func (d Diagnoser) Unready(rows []v1alpha1.ComposedResource) (children []workload.Child) {
	for _, t := range d.troubledChildren(rows) {
		for _, suspect := range d.suspects(t) {
			if child, hasPods := workload.ChildOf(suspect); hasPods && t.mayHavePods() {
				child.HasCause = t.row.Details.BlamesPod()
				children = append(children, child)
			}
		}
	}
	for _, run := range d.unfinishedRuns(rows) {
		if child, hasPods := workload.ChildOf(run.live); hasPods && run.isWorthChecking() {
			child.HasCause = run.row.Details.BlamesPod()
			children = append(children, child)
		}
	}
	return children[:min(len(children), maxDiagnosed)]
}

// HasNewCause says whether a row blames a Pod for another reason than before the pass.
func (d Diagnoser) HasNewCause(row v1alpha1.ComposedResource) bool {
	return row.Details.BlamesPod() && d.storedRow(row).Reason != row.Reason
}
