package v1alpha1

// Marks by which the agent recognises objects after a restore has changed their UIDs.
const (
	// AnnotationInstance, on an instance in the cluster, is the UID of the one in the workspace. The agent sets it, so a backup has it.
	// A user sets it to take an instance back.
	AnnotationInstance = Prefix + "instance"
	// AnnotationOrigin, on an object in the workspace, is <cluster UID>/<namespace UID> of its source. A released instance keeps it.
	AnnotationOrigin = Prefix + "origin"
	// AnnotationCopyOf, on a Secret or ConfigMap in the cluster, is <API>/<name> of the instance that it was copied for.
	AnnotationCopyOf = Prefix + "copy-of"
	// LabelSent marks the Secrets and ConfigMaps that a binding has sent to the workspace.
	LabelSent = Prefix + "sent"
	// AnnotationSentFor begins one annotation of such a copy for each API that it was sent for. The value is <resource>.<version>.<group>.
	AnnotationSentFor = Prefix + "sent-for-"
	// AnnotationSourceVersion, on such a copy, is the resourceVersion of its source, or "lost" if a restore has taken that.
	AnnotationSourceVersion = Prefix + "source-version"
)
