package instance

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// notices are conditions that wait for the user's answer, while the instance is synced and may be ready.
func (p *pass) notices() (notices []metav1.Condition, _ error) {
	if p.isRecreated() {
		notices = append(notices, metav1.Condition{Type: krop.ConditionDataRecreated, Reason: krop.ReasonRecreated, Message: fmt.Sprintf(
			"the instance was missing in the workspace, and was created again. Its data may be gone. "+
				"If a data policy had kept the data, the instance has it again, and keeps it unless you set the annotation %s. "+
				"To go on with it, restore the data if it is gone, and then set the annotation %s=%s", krop.AnnotationDataPolicy, krop.AnnotationAcknowledgeDataLoss, p.lossToken())})
	}
	others, err := p.othersFields(p.desired())
	if names := p.unconfirmed(others); len(names) > 0 {
		notices = append(notices, metav1.Condition{Type: api.ConditionForeignFields, Reason: string(api.ReasonNeedsConfirmation), Message: fmt.Sprintf(
			"only the workspace has %s. To keep that, add it here. To remove it, set the annotation %s=%s",
			someOf(names), api.AnnotationConfirm, p.token(names...))})
	}
	return notices, err
}

func (p *pass) isRecreated() bool {
	return p.lastReceipt().Recreated && p.local.GetAnnotations()[krop.AnnotationAcknowledgeDataLoss] != p.lossToken()
}

func (p *pass) lossToken() string { return "r" + Hash(p.remote.GetUID())[:tokenLength] }

// warnOfForeignFields records an event if the status that was just written is the first to have that condition.
func (p *pass) warnOfForeignFields(before []metav1.Condition) {
	now, _ := conditionsOf(p.local) // none if they can't be read
	if notice := meta.FindStatusCondition(now, api.ConditionForeignFields); notice != nil && meta.FindStatusCondition(before, notice.Type) == nil {
		p.Events.Event(p.local, corev1.EventTypeWarning, notice.Type, notice.Message)
	}
}

// addNotices adds them to a status that was copied from the remote instance.
func (p *pass) addNotices(local *unstructured.Unstructured) error {
	notices, err := p.notices()
	if err != nil || len(notices) == 0 {
		return err
	}
	before, err := conditionsOf(p.local)
	if err != nil {
		return err
	}
	conditions, err := conditionsOf(local)
	if err != nil {
		return err
	}
	for _, notice := range notices {
		notice.Status, notice.ObservedGeneration = metav1.ConditionTrue, local.GetGeneration()
		if had := meta.FindStatusCondition(before, notice.Type); had != nil {
			notice.LastTransitionTime = had.LastTransitionTime
		}
		meta.SetStatusCondition(&conditions, notice)
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&api.Status{Conditions: conditions})
	if err != nil {
		return err
	}
	return unstructured.SetNestedField(local.Object, fields["conditions"], "status", "conditions")
}
