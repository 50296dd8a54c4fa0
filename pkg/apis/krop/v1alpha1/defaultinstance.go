package v1alpha1

// DefaultInstance is the instance that krop creates in each workspace that binds the API.
type DefaultInstance struct {
	// name of the instance, such as default.
	//
	// +kubebuilder:validation:Required
	Name string `json:"name"`
}

// AnnotationDefaultInstance is "true" on an instance that krop has created for spec.defaultInstance. No update removes it.
const AnnotationDefaultInstance = Prefix + "default-instance"

const (
	// ConditionDefaultInstancesCreated says of a blueprint with spec.defaultInstance whether all workspaces that bind it have that instance.
	ConditionDefaultInstancesCreated = "DefaultInstancesCreated"
	// ReasonDefaultInstanceRejected is its reason while one cannot be created, and that of the event on the consumer's APIBinding.
	ReasonDefaultInstanceRejected = "DefaultInstanceRejected"
)
