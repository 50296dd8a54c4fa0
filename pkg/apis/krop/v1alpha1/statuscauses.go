package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Types of causes by which krop recognises its own answers after they have passed through kcp.
const (
	// CauseTypeCanWait marks a rejection that AnnotationWaitForOthers would avoid: of a deletion, or of a write of a nested instance.
	CauseTypeCanWait metav1.CauseType = "CanWaitForOthers"
	// CauseTypeNeedsConsent marks the rejection of an instance's update that would delete data.
	CauseTypeNeedsConsent metav1.CauseType = "NeedsConsent"
	// CauseTypeKeepsData marks the rejection of a revision by one instance, whose data it would take.
	CauseTypeKeepsData metav1.CauseType = "KeepsData"
	// CauseTypeNotFromShard marks the denial of a request that has not come from a shard of kcp.
	CauseTypeNotFromShard metav1.CauseType = "NotFromShard"
	// CauseTypeWrongAddress marks the denial of a shard's request that lacks the secret of the export's address. Its field is the export's name.
	CauseTypeWrongAddress metav1.CauseType = "WrongAddress"
)
