package engine

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// This file lists the conditions that krop gives an instance only while they apply. They leave Ready as it is, except for the causes
// in unfit.go. The server removes them by this list.

// Renewal says which writes of a status decide anew about a condition. Other writes keep it as it is.
type Renewal int

const (
	// Always is every write.
	Always Renewal = iota + 1
	// WithConditions is a write that has evaluated the conditions.
	WithConditions
	// WithFields is a write that has new values for the author's fields.
	WithFields
)

// advisoryKey has the reason too, since an author may have a condition of the same type.
type advisoryKey struct{ conditionType, reason string }

var renewals = map[advisoryKey]Renewal{
	{v1alpha1.ConditionChildrenWithheld, v1alpha1.ReasonNamedObjectMissing}: WithConditions,
	{v1alpha1.ConditionDataRecreated, v1alpha1.ReasonRecreated}:             WithConditions,
	{v1alpha1.ConditionExternalShared, v1alpha1.ReasonSameExternalName}:     WithConditions,
	{v1alpha1.ConditionFieldsIgnored, v1alpha1.ReasonNotInRevision}:         WithConditions,
	{v1alpha1.ConditionResponsive, v1alpha1.ReasonChangesTooOften}:          Always,
	{v1alpha1.ConditionRunsFailing, v1alpha1.ReasonRunFailed}:               WithConditions,
	{v1alpha1.ConditionSecretShared, v1alpha1.ReasonSameSecretName}:         WithConditions,
	{v1alpha1.ConditionStatusOutdated, v1alpha1.ReasonOverBudget}:           WithFields,
	{v1alpha1.ConditionVolumesResizing, v1alpha1.ReasonResizing}:            WithConditions,
	{v1alpha1.ConditionVolumesResizing, v1alpha1.ReasonResizeSuperseded}:    WithConditions,
	{v1alpha1.ConditionVolumesResizing, v1alpha1.ReasonResizeFailed}:        WithConditions,
}

// RenewalOf is false unless a stored condition is one of krop's advisory ones.
func RenewalOf(condition metav1.Condition) (Renewal, bool) {
	renewal, isListed := renewals[advisoryKey{condition.Type, condition.Reason}]
	return renewal, isListed
}

// ResizeCondition returns krop's condition VolumesResizing of an instance; nil if it has none.
func ResizeCondition(instance *unstructured.Unstructured) *metav1.Condition {
	conditions, _ := StatusConditions(instance) // krop has written them
	condition := meta.FindStatusCondition(conditions, v1alpha1.ConditionVolumesResizing)
	if condition == nil {
		return nil
	}
	if _, isKrops := RenewalOf(*condition); !isKrops {
		return nil
	}
	return condition
}
