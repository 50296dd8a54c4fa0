package v1alpha1

// Marks that the conversion between versions writes on an instance in the cluster.
const (
	// AnnotationKeptFields has the values that this version of the instance has no fields for.
	AnnotationKeptFields = Prefix + "kept-fields"
	// AnnotationUnconverted says why the spec lacks values that it had in an earlier version. Such a spec is not sent.
	AnnotationUnconverted = Prefix + "unconverted"
)
