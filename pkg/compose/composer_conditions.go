package compose

import (
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// evaluated is a composition with krop's conditions and the author's.
func (c *Composer) evaluated(request Request, plan *engine.Plan, composition v1alpha1.Composition) status {
	s := status{composition: composition, health: c.summarize(request, plan, composition.Resources, nil), evaluated: true}
	s.reportsGeneration = request.Program.ReportsGeneration()
	var err error
	if s.author, s.unknown, err = plan.Conditions(s.health.Conditions); err != nil {
		s.health = c.summarize(request, plan, composition.Resources, fmt.Errorf("conditions: %w", err))
		s.stalled = isLasting(request, rejection.Finding{Err: err})
	}
	s.health, s.author = s.health.WithAuthorsReady(s.author)
	s.health = withUnfitness(s.health, plan, composition.Resources)
	if s.composition.StatusWaitingFor = ""; s.health.Summary == v1alpha1.SummaryActive && len(plan.StatusWaiting) > 0 {
		s.composition.StatusWaitingFor = engine.Truncated(plan.StatusWaiting[0].String())
	}
	growing := storedResize(request.Instance, plan)
	if request.resize != nil {
		growing = *request.resize
	}
	s.observeStability(plan, request.Instance, growing.tooSmall())
	s.health.Conditions = slices.Concat(s.health.Conditions, request.responsive(s), nameguard.Conditions(plan, s.author), dataRecreated(s),
		fieldsIgnored(request, s.author), childrenWithheld(plan, s.author), growing.conditions(s.author), runsFailing(s))
	return s
}

// summarize is engine.Summarize. The condition Progressing also says why the instance keeps its revision, and Synced which children
// others keep changing.
func (c *Composer) summarize(request Request, plan *engine.Plan, rows []v1alpha1.ComposedResource, err error) engine.Health {
	health := engine.Summarize(plan, rows, err)
	changing := c.contests.Describe(request.Instance.GetUID(), rows)
	for i := range health.Conditions {
		switch condition := &health.Conditions[i]; {
		case condition.Type == v1alpha1.ConditionProgressing:
			explainRevision(request, condition)
		case condition.Type == v1alpha1.ConditionSynced && condition.Status == "True" && len(changing) > 0:
			condition.Status, condition.Reason = "False", v1alpha1.ReasonChangeReverted
			condition.Message = engine.Truncated(strings.Join(changing, "; "))
		}
	}
	return health
}

// explainRevision says why the instance keeps its revision, if something keeps it.
func explainRevision(request Request, condition *engine.Condition) {
	switch {
	case len(request.Unaccepted) > 0:
		condition.Status, condition.Reason = "True", v1alpha1.ReasonClaimNotAccepted
		condition.Message = DescribeUnaccepted(request.Program, request.Unaccepted)
	case request.Rejected != nil:
		condition.Status, condition.Reason = "True", v1alpha1.ReasonRevisionRejected
		condition.Message = describeRejected(request.Program.Revision, *request.Rejected)
	}
}

func describeRejected(kept int64, rejected v1alpha1.RejectedRevision) string {
	if rejected.Temporary {
		return fmt.Sprintf("the instance keeps revision %d until revision %d can be checked: %s", kept, rejected.Revision, rejected.Message)
	}
	return fmt.Sprintf("the instance keeps revision %d, since revision %d is rejected: %s", kept, rejected.Revision, rejected.Message)
}
