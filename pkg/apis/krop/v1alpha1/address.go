package v1alpha1

// AnnotationRenewAddress, on an APIExport of krop's, gives the export's address a new secret whenever its value changes.
const AnnotationRenewAddress = Prefix + "renew-address"
