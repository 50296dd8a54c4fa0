package engine

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// Health is the summary of an instance and krop's own conditions, in the order Ready, Progressing, Synced.
type Health struct {
	Summary v1alpha1.Summary
	// BlockedBy says in a short phrase why the instance isn't ready or isn't deleted yet; empty if nothing is the matter.
	BlockedBy  string
	Conditions []Condition
	// Unapplied says that a paused instance was just changed, and its children would have to follow.
	Unapplied bool
}

// Summarize computes the health of an instance from the rows of its inventory. err is an error that belongs to no row or node; it
// may be nil. plan may be nil too.
//
// Messages name the object that causes a problem, which may be a different one from the object that waits.
func Summarize(plan *Plan, rows []v1alpha1.ComposedResource, err error) Health {
	view := summarizeRows(plan, rows)
	if plan != nil && plan.StatusError != nil {
		view.failures = append(view.failures, "status: "+Truncated(plan.StatusError.Error()))
	}
	if err != nil && len(view.failures) == 0 {
		view.failures = append(view.failures, Truncated(err.Error()))
	}
	health := Health{
		Summary:    v1alpha1.SummaryInProgress,
		BlockedBy:  phrase(slices.Concat(view.failures, view.unhealthy, view.reasons)),
		Conditions: []Condition{view.ready(), view.progressing(), view.synced()},
	}
	switch {
	case len(view.failures)+len(view.unhealthy) > 0:
		health.Summary = v1alpha1.SummaryError
	case health.Conditions[0].Status == conditionTrue:
		health.Summary = v1alpha1.SummaryActive
	}
	return health
}

// HasFailed reports whether the instance's status is in state ERROR.
func HasFailed(instance *unstructured.Unstructured) bool {
	return readiness.StateOf(instance) == v1alpha1.SummaryError
}

// IsReady reports whether the instance's status is in state ACTIVE: all of its children are ready.
func IsReady(instance *unstructured.Unstructured) bool {
	return readiness.StateOf(instance) == v1alpha1.SummaryActive
}

// SummarizeDeleting describes what an instance in deletion waits for: the children that are deleted next, or else the
// finalizers of others. failed is set if a child could not be deleted.
func SummarizeDeleting(rows []v1alpha1.ComposedResource, finalizers []string, failed bool) Health {
	var holders, going []string
	for _, row := range TeardownWave(rows) {
		if storedReason(row) == v1alpha1.ReasonDeleting {
			going = append(going, holder(row))
		} else {
			holders = append(holders, holder(row))
		}
	}
	holders = append(holders, going...)
	if len(holders) == 0 && len(finalizers) > 0 {
		holders = append(holders, fmt.Sprintf("finalizers %v of this object: whoever has set them has to remove them", finalizers))
	}
	return summarizeHeld(holders, failed)
}

// SummarizeUsed describes an instance in deletion whose children are kept until its users are gone.
func SummarizeUsed(users []string) Health { return summarizeHeld(users, false) }

// summarizeHeld describes an instance in deletion that waits for its holders to go.
func summarizeHeld(holders []string, failed bool) Health {
	message := "nothing is left to delete"
	if len(holders) > 0 {
		message = several(holders)
	}
	synced := Condition{v1alpha1.ConditionSynced, conditionTrue, v1alpha1.ReasonDeleting, message}
	if failed {
		synced.Status, synced.Reason = conditionFalse, v1alpha1.ReasonFailed
	}
	return Health{
		Summary:   v1alpha1.SummaryDeleting,
		BlockedBy: phrase(holders),
		Conditions: []Condition{
			{v1alpha1.ConditionReady, conditionFalse, v1alpha1.ReasonDeleting, message},
			{v1alpha1.ConditionProgressing, conditionTrue, v1alpha1.ReasonDeleting, message},
			synced,
		},
	}
}

// BeingDeleted is the message of a child that is being deleted without known obstacles.
const BeingDeleted = "is being deleted"

// CreatedAgain follows what is said of a child that somebody deletes although the instance needs it.
const CreatedAgain = ", and will then be created again"

// holder describes the progress of a child's deletion.
func holder(row v1alpha1.ComposedResource) string {
	if row.State != v1alpha1.StateDeleting {
		return Describe(row) + " must be deleted first"
	}
	return Describe(row) + " " + cmp.Or(row.Message, BeingDeleted)
}

const (
	conditionTrue  = "True"
	conditionFalse = "False"
	// conditionUnknown is the status of conditions that can't be evaluated any more.
	conditionUnknown = "Unknown"
)

// rowSummary groups the messages of rows by their effect on conditions.
type rowSummary struct {
	// failures are errors that krop retries. unhealthy children are up to date but report a failure themselves.
	failures, unhealthy, deleting []string
	// reasons why children aren't written or ready, without duplicates. Reasons that block other children come first.
	reasons []string
	// pending is set if some children aren't written yet.
	pending bool
	// incomplete are the reasons why status fields of the author are missing.
	incomplete []string
	// pipelineReason is set if the pipeline has failed.
	pipelineReason string
}

func summarizeRows(plan *Plan, rows []v1alpha1.ComposedResource) *rowSummary {
	v := &rowSummary{}
	var waiting []v1alpha1.ComposedResource
	for _, row := range slices.Concat(referenceRows(plan), rows) {
		switch row.State {
		case v1alpha1.StateFailed:
			if plan == nil || row.Reason == "" || row.Reason != plan.pipelineReason(plan.PipelineError) { // that is said once
				v.failures = append(v.failures, failure(row))
			}
		case v1alpha1.StateUnhealthy:
			v.unhealthy = append(v.unhealthy, row.Message)
		case v1alpha1.StatePending, v1alpha1.StateUnverified:
			v.pending = true
			waiting = append(waiting, row)
		case v1alpha1.StateApplied:
			waiting = append(waiting, row)
		case v1alpha1.StateDeleting:
			v.deleting = append(v.deleting, holder(row))
		}
	}
	v.reasons = reasonsOf(waiting)
	if plan != nil {
		if len(v.reasons) > 0 {
			v.reasons = append(v.reasons, plan.absentOfConsumer()...)
		}
		v.addPipeline(plan)
		for _, missing := range plan.StatusWaiting {
			v.incomplete = append(v.incomplete, Truncated(plan.Explain(missing)))
		}
	}
	return v
}

// failure describes a failed row.
func failure(row v1alpha1.ComposedResource) string {
	if row.Reason == v1alpha1.ReasonReadFailed {
		return Describe(row) + " " + row.Message
	}
	return Describe(row) + ": " + row.Message
}

// AcceptClaim begins the message that asks consumers to accept a permission claim.
const AcceptClaim = "accept the permission claim"

// LeftOut comes before what fields of a ready instance's status wait for.
const LeftOut = "; fields of status are left out: "

// reasonsOf returns why children aren't written or ready, without duplicates. Reasons that the consumer can resolve come first,
// and then those that block other children.
func reasonsOf(rows []v1alpha1.ComposedResource) []string {
	diagnosed := map[string]bool{}
	for _, row := range rows {
		if row.Details.BlamesPod() {
			diagnosed[row.WaitingFor] = true
		}
	}
	var claims, awaited, others []string
	for _, row := range rows {
		switch {
		case needsHelp(row) && row.Message != "":
			claims = append(claims, row.Message)
		case row.State == v1alpha1.StateUnverified:
			others = append(others, Describe(row)+" "+NotWrittenYet)
		case row.Reason == v1alpha1.ReasonReadyWhenFalse && diagnosed[row.WaitingFor]: // that row says the same, and why
		case row.Message == "": // of a list that isn't whole: those that are missing say so
		case row.WaitingFor != "" && !lacks(row):
			awaited = append(awaited, row.Message)
		default:
			others = append(others, row.Message)
		}
	}
	var reasons []string
	seen := map[string]bool{}
	for _, reason := range slices.Concat(claims, awaited, others) {
		if !seen[reason] {
			seen[reason] = true
			reasons = append(reasons, reason)
		}
	}
	if len(rows) > 0 && len(reasons) == 0 {
		reasons = append(reasons, "not all children are ready yet")
	}
	return reasons
}

// needsHelp says whether a row waits until somebody removes what is in its way.
func needsHelp(row v1alpha1.ComposedResource) bool {
	return reasons.Of(row.Reason).Class == reasons.Obstacle || row.Details.BlamesPod()
}

// WaitsForOther is between a child and what is in its way.
const WaitsForOther = " waits for another object: "

// lacks reports whether the row waits for a value of its own node.
func lacks(row v1alpha1.ComposedResource) bool {
	after, ok := strings.CutPrefix(row.WaitingFor, row.ID)
	return ok && (after == "" || strings.ContainsAny(after[:1], ".[ "))
}

// maxListed is how many items a condition's message lists. The rows have all of them.
const maxListed = 3

func several(items []string) string {
	if len(items) <= maxListed {
		return strings.Join(items, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(items[:maxListed], "; "), len(items)-maxListed)
}

// maxPhrase is the length of the Blocked By column. With the other columns it fills two lines of a terminal.
const maxPhrase = 100

// longName matches names that are too long for the column, such as those with a hash from krop.
var longName = regexp.MustCompile(`([\w./-]{20})[\w./-]{4,}`)

// phrase shortens the first message for the Blocked By column. Names are shortened first, so that there is room for the reason.
func phrase(messages []string) string {
	if len(messages) == 0 {
		return ""
	}
	line, _, _ := strings.Cut(withoutExpression(messages[0]), "\n")
	if len(line) > maxPhrase {
		line = longName.ReplaceAllString(line, "$1…")
	}
	if len(line) <= maxPhrase {
		return line
	}
	head := strings.ToValidUTF8(line[:maxPhrase], "")
	if end := strings.LastIndex(head, " "); end > maxPhrase*3/4 {
		head = head[:end]
	}
	return strings.TrimRight(head, " :;(,…") + "…"
}

// withoutExpression removes the failed expression from a message, since it may be long.
func withoutExpression(message string) string {
	const before = "expression "
	start := strings.Index(message, before+`"`)
	if start < 0 {
		return message
	}
	quoted, err := strconv.QuotedPrefix(message[start+len(before):])
	if err != nil {
		return message
	}
	return message[:start] + strings.TrimPrefix(message[start+len(before)+len(quoted):], ": ")
}

func (v *rowSummary) ready() Condition {
	c := Condition{Type: v1alpha1.ConditionReady, Status: conditionFalse}
	switch {
	case len(v.failures)+len(v.unhealthy) > 0:
		c.Reason, c.Message = v1alpha1.ReasonFailed, several(slices.Concat(v.failures, v.unhealthy))
	case v.pending:
		c.Reason, c.Message = v1alpha1.ReasonPending, several(v.reasons)
	case len(v.reasons) > 0:
		c.Reason, c.Message = v1alpha1.ReasonNotReady, several(v.reasons)
	default:
		c.Status, c.Reason, c.Message = conditionTrue, v1alpha1.ReasonAllReady, reasons.Of(v1alpha1.ReasonAllReady).Phrase
		if len(v.incomplete) > 0 {
			c.Message += LeftOut + several(v.incomplete)
		}
	}
	return c
}

func (v *rowSummary) progressing() Condition {
	c := Condition{Type: v1alpha1.ConditionProgressing, Status: conditionTrue}
	switch {
	case len(v.failures) > 0:
		c.Reason, c.Message = v1alpha1.ReasonFailed, "trying again: "+several(v.failures)
	case v.pending:
		c.Reason, c.Message = v1alpha1.ReasonPending, several(v.reasons)
	case len(v.reasons) > 0:
		c.Reason, c.Message = v1alpha1.ReasonNotReady, several(v.reasons)
	case len(v.deleting) > 0:
		c.Reason, c.Message = v1alpha1.ReasonDeleting, several(v.deleting)
	case len(v.unhealthy) > 0: // there is nothing that krop could do
		c.Status, c.Reason, c.Message = conditionFalse, v1alpha1.ReasonFailed, several(v.unhealthy)
	default:
		c.Status, c.Reason, c.Message = conditionFalse, v1alpha1.ReasonComplete, reasons.Of(v1alpha1.ReasonComplete).Phrase
	}
	return c
}

func (v *rowSummary) synced() Condition {
	if len(v.failures) > 0 {
		return Condition{v1alpha1.ConditionSynced, conditionFalse, cmp.Or(v.pipelineReason, v1alpha1.ReasonFailed), several(v.failures)}
	}
	return Condition{v1alpha1.ConditionSynced, conditionTrue, v1alpha1.ReasonComplete, "all writable children are up to date"}
}
