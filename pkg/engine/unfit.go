package engine

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// An instance whose children are all ready may still not be what was ordered: its data is lost, or it serves a stale copy. It is then
// not Ready until a person acts. Its state stays ACTIVE, and nothing of krop waits for it: no rollout, and no child that depends on it.

// IsUnfitReason says whether the condition Ready has such a cause.
func IsUnfitReason(reason string) bool {
	return reason == v1alpha1.ReasonRecreated || reason == v1alpha1.ReasonNamedObjectMissing
}

// PartialLoss follows the UID in the LostUID of a child that has only lost a part.
const PartialLoss = "/"

// IsRecreated says whether a row's child, or a part of it, was lost and is back.
func IsRecreated(row v1alpha1.ComposedResource) bool {
	return row.LostUID != "" && row.UID != "" && row.UID != row.LostUID
}

// HasLostItsData says whether a row's child was created again empty, and keeps its instance from being Ready. A Secret does not, since
// its servers may follow. Neither does the claim of a replica, which the others may fill, or what is only assumed to hold data.
func HasLostItsData(row v1alpha1.ComposedResource) bool {
	isKnownData := row.HoldsData == v1alpha1.DataHeld && row.DataBasis != v1alpha1.DataPresumed
	isSecret := row.Key().GroupResource == schema.GroupResource{Resource: "secrets"}
	return IsRecreated(row) && isKnownData && !isSecret && !strings.Contains(string(row.LostUID), PartialLoss)
}

// AsUnfit ends the readiness of an instance that has no other cause for that.
func (h Health) AsUnfit(reason, message string) Health {
	at := slices.IndexFunc(h.Conditions, func(c Condition) bool { return c.Type == v1alpha1.ConditionReady })
	if at < 0 || h.Conditions[at].Status != conditionTrue {
		return h
	}
	h.BlockedBy, h.Conditions = reasons.Of(reason).Phrase, slices.Clone(h.Conditions)
	h.Conditions[at] = Condition{v1alpha1.ConditionReady, conditionFalse, reason, Truncated(message)}
	return h
}

// unfitness is the condition Ready of an object if that is such an instance; otherwise nil.
func unfitness(object *unstructured.Unstructured) *metav1.Condition {
	if _, isInstance, _ := unstructured.NestedFieldNoCopy(object.Object, "status", "composition"); !isInstance {
		return nil
	}
	conditions, _ := StatusConditions(object) // krop has written them
	if ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady); ready != nil && IsUnfitReason(ready.Reason) {
		return ready
	}
	return nil
}

// asRunning is an object as the resources that depend on it see it. Such an instance is ready there.
func asRunning(object *unstructured.Unstructured) *unstructured.Unstructured {
	ready := unfitness(object)
	if ready == nil {
		return object
	}
	running := object.DeepCopy()
	conditions, _, _ := unstructured.NestedSlice(running.Object, "status", "conditions")
	conditions = slices.DeleteFunc(conditions, func(each any) bool {
		fields, _ := each.(map[string]any)
		if fields["type"] == v1alpha1.ConditionReady {
			fields["status"] = conditionTrue
		}
		isForHelm := fields["type"] == v1alpha1.ConditionStalled || fields["type"] == v1alpha1.ConditionReconciling
		return isForHelm && fields["reason"] == ready.Reason
	})
	_ = unstructured.SetNestedSlice(running.Object, conditions, "status", "conditions") // it has them
	return running
}

func allAsRunning(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	running := slices.Clone(objects)
	for i, object := range objects {
		running[i] = asRunning(object)
	}
	return running
}

// reportUnfit passes the cause of a nested instance on to its row, and so to its parent.
func reportUnfit(row *v1alpha1.ComposedResource, live *unstructured.Unstructured) {
	ready := unfitness(live)
	if ready == nil || row.State != v1alpha1.StateReady {
		return
	}
	message := Describe(*row) + " is not ready: " + reasons.Of(ready.Reason).Phrase
	if row.Target == v1alpha1.TargetConsumer { // there its user can act
		message = Describe(*row) + " is not ready, and the repair is made there: " + strings.TrimSpace(ready.Message)
	}
	setReason(row, ready.Reason, message)
}

// ServesStaleCopy says whether a row's child exists, and is no longer updated since an object that the spec names is absent.
func (p *Plan) ServesStaleCopy(row v1alpha1.ComposedResource) bool {
	node := writer(p, row)
	if node == nil || row.UID == "" || row.State != v1alpha1.StateReady || !p.lacksOptional(node) {
		return false
	}
	return withholdsChildren(p, p.Node(node.Waiting.Node))
}
