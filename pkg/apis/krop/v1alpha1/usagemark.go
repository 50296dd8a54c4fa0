package v1alpha1

// AnnotationProtectedByUsage is "true" on an instance that a Usage without a user names. Only krop writes it.
const AnnotationProtectedByUsage = Prefix + "protected-by-usage"
