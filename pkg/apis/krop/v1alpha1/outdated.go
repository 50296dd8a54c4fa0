package v1alpha1

const (
	// ConditionStatusOutdated is true while the author's fields of an instance's status keep their last values. Otherwise there is no such
	// condition.
	ConditionStatusOutdated = "StatusOutdated"
	// ReasonOverBudget is the reason of ConditionStatusOutdated: the new values need more memory than is left.
	ReasonOverBudget = "OverBudget"
)
