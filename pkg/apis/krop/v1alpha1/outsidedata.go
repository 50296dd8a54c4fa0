package v1alpha1

// OutsideData describes data that an operator keeps outside of the cluster.
type OutsideData struct {
	// names has the fields that name the data, such as spec.bucketName. Each value is reserved for one instance, and only changes if
	// somebody asks for it. An empty list says that no field names data.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Names *[]string `json:"names,omitempty"`

	// deletedWithChild says that the operator deletes the data together with the object, so that its name is free afterwards.
	// Otherwise, the name stays with its consumer, unless the table of known kinds shows that the data has gone.
	//
	// +optional
	DeletedWithChild bool `json:"deletedWithChild,omitempty"`
}

// OrphanName is a name that stays reserved for a consumer, since its data may still exist.
type OrphanName struct {
	// value is the name.
	Value string `json:"value"`
	// kind says what is named.
	Kind string `json:"kind"`
	// within says where, for example in which cluster or region.
	//
	// +optional
	Within string `json:"within,omitempty"`
	// target is the plane of the child that had the name.
	Target Target `json:"target"`
	// host is the provider's Host that had the child, if it was on one.
	//
	// +optional
	Host string `json:"host,omitempty"`
	// reservation identifies the name in krop's storage.
	Reservation string `json:"reservation"`
}

const (
	// CauseDataLeft says that no child has an outside name any more, and that its data may still exist.
	CauseDataLeft Cause = "DataLeft"
	// KeptShared is for a child whose deletion would take data that another object names too.
	KeptShared Kept = "SharesData"
	// ReasonDataNameChanged is that of a row whose child is not written, since it would then name other data.
	ReasonDataNameChanged = "DataNameChanged"
)
