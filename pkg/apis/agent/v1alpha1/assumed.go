package v1alpha1

// AnnotationAssumedSince, on a ClusterBinding, says that nobody has asked for all namespaces: an earlier release of krop connect has
// not stored them. Its value is the time of the first such output, in RFC 3339.
const AnnotationAssumedSince = Prefix + "assumed-since"
