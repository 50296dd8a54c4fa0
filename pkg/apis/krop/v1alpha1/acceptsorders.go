package v1alpha1

const (
	// ConditionAcceptsOrders is False while a blueprint takes no new instances. Otherwise it is absent.
	ConditionAcceptsOrders = "AcceptsOrders"
	// ReasonConsumersNotApart says that one consumer can reach another's objects.
	ReasonConsumersNotApart = "ConsumersNotApart"
)
