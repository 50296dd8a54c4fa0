package v1alpha1

const (
	// ConditionFieldsIgnored is true while an instance has values that its revision does not see. Otherwise there is no such condition.
	ConditionFieldsIgnored = "FieldsIgnored"
	// ReasonNotInRevision is the reason of ConditionFieldsIgnored.
	ReasonNotInRevision = "NotInRevision"
)
