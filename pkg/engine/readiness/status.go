package readiness

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// childStatus is what a child says of itself.
type childStatus struct {
	object *unstructured.Unstructured
	// rules are zero unless hasRules.
	rules      knownkinds.Readiness
	hasRules   bool
	conditions conditionList
	// observed is the highest generation that the child reports; 0 if none.
	observed int64
	// mayLag says that no status is to be expected for the present generation.
	mayLag bool
}

func statusOf(object *unstructured.Unstructured, known *knownkinds.Row) *childStatus {
	s := &childStatus{object: object}
	isSkipped := known != nil && known.Readiness.SkippedWhen.Holds(object)
	if known != nil && !isSkipped {
		s.rules, s.hasRules = *known.Readiness, true
	}
	s.conditions = conditionsOf(object, s.rules.ConditionsIn)
	s.observed, _, _ = unstructured.NestedInt64(object.Object, "status", "observedGeneration") // -1 is a common default
	if highest := s.conditions.generation(); highest > 0 {
		s.observed = max(s.observed, highest)
	}
	s.mayLag = isSkipped || s.rules.SuspendedWhen.Holds(object)
	return s
}

func (s *childStatus) isOutdated() bool {
	return !s.mayLag && s.observed != 0 && s.observed < s.object.GetGeneration()
}

// report is ready only if both kstatus and the row agree.
func (s *childStatus) report() Report {
	report := s.byKstatus()
	if trouble := s.conditions.find(s.rules.Troubles...); trouble != nil {
		report = trouble.report()
	}
	if s.hasRules && report.CountsAsReady() {
		report = s.byRules()
	}
	if report.Level == NotReady && s.rules.FailedWhen.Holds(s.object) {
		report.Level = Failed
	}
	return report
}

func (s *childStatus) byRules() Report {
	if unmet := s.conditions.firstNotTrue(s.rules.Conditions); unmet != nil {
		return unmet.report()
	}
	for _, name := range s.rules.Conditions {
		if !s.conditions.has(name) {
			return Report{Summary: "no condition " + name}
		}
	}
	for _, check := range s.rules.Checks {
		if !check.Rule.Holds(s.object) {
			return Report{Summary: check.Otherwise}
		}
	}
	return Report{Level: Ready}
}

// usualTroubles explain a child of any kind that is not ready, the most telling first. They decide nothing.
var usualTroubles = []string{
	"Stalled=True", "Failed=True", "Ready=False", "NotReady=True", "Degraded=True", "Available=False", "Ready=Unknown", "Reconciling=True",
}

// ownReason is empty if the child reports no trouble.
func (s *childStatus) ownReason() string {
	trouble := s.conditions.find(slices.Concat(s.rules.Troubles, usualTroubles)...)
	if trouble == nil {
		trouble = s.conditions.firstNotTrue(s.rules.Conditions)
	}
	switch {
	case trouble == nil:
		return ""
	case oneWord(trouble.Reason) != "":
		return trouble.Reason
	default:
		return trouble.String()
	}
}
