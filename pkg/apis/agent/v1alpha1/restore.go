package v1alpha1

import (
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// Marks by which the agent tells an older copy of an instance from an edit.
const (
	// AnnotationCounter, on an instance in the cluster, has the number and the hash of the last state that the agent set out to send.
	AnnotationCounter = Prefix + "counter"
	// AnnotationSent, on an instance in the workspace, describes the last state that has arrived.
	AnnotationSent = wire.AnnotationSent
	// AnnotationConfirm, on an instance or a sent object in the cluster, allows what a condition asks about. Each value counts once, so it can stay in Git.
	AnnotationConfirm = Prefix + "confirm"
)

// ReasonNeedsConfirmation is that of a held instance, and of ConditionForeignFields.
const ReasonNeedsConfirmation Reason = "NeedsConfirmation"

// ConditionForeignFields is true while the workspace has fields that the cluster never sent. Otherwise there is no such condition.
const ConditionForeignFields = "ForeignFields"
