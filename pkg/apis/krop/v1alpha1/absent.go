package v1alpha1

const (
	// ConditionChildrenWithheld is true while krop neither creates nor updates some children, since an optional object that the spec
	// names does not exist. Otherwise there is no such condition. The instance is ready unless one of them exists.
	ConditionChildrenWithheld = "ChildrenWithheld"
	// ReasonNamedObjectMissing is the reason of ConditionChildrenWithheld, and of that object's row in status.composition.references.
	ReasonNamedObjectMissing = "NamedObjectMissing"
)
