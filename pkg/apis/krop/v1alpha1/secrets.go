package v1alpha1

// GeneratedValue is a random value of letters and digits in a Secret.
type GeneratedValue struct {
	// length is the number of characters. The default is 32. A change applies to the next value that is generated.
	//
	// +optional
	// +kubebuilder:validation:Minimum=8
	// +kubebuilder:validation:Maximum=1024
	Length int32 `json:"length,omitempty"`

	// renewOn is a text that may hold ${} expressions. Whenever its result changes, krop generates a new value.
	//
	// +optional
	RenewOn string `json:"renewOn,omitempty"`
}

const (
	// AnnotationRenewOn is on a Secret with generated values: a JSON object with their keys, and a hash of the last renewOn of those
	// that have one. It stays on a Secret that is released.
	AnnotationRenewOn = Prefix + "renew-on"

	// ConditionSecretShared is true while an instance shares a Secret with another consumer, although its blueprint doesn't say
	// so. Otherwise an instance doesn't have it.
	ConditionSecretShared = "SecretShared"
	// ReasonSameSecretName is the reason of ConditionSecretShared.
	ReasonSameSecretName = "SameSecretName"
)
