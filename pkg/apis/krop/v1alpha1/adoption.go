package v1alpha1

// All providers use krop's rights on the shared host. So an object that exists there has to consent before an instance adopts it.
const (
	// AnnotationAdoptableBy is that consent. Its value is the ExportKey of the API whose instances may own the object. krop never sets it.
	AnnotationAdoptableBy = Prefix + "adoptable-by"
	// AnnotationBorrowed is "true" on an object that an earlier release has adopted without its consent. krop releases it instead of
	// deleting it, and serves none of its logs. The mark stays until the object consents, even if it is released.
	AnnotationBorrowed = Prefix + "borrowed"
)
