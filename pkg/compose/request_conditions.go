package compose

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// responsive returns the condition Responsive if objects are throttled. Blueprints may have a condition of this type themselves, which stays.
func (r Request) responsive(s status) []engine.Condition {
	if len(r.Throttled) == 0 || slices.ContainsFunc(s.author, func(c engine.Condition) bool { return c.Type == v1alpha1.ConditionResponsive }) {
		return nil
	}
	var names []string
	for _, object := range r.Throttled {
		names = append(names, r.describeThrottled(object, s.composition.Resources))
	}
	slices.Sort(names)
	return []engine.Condition{{
		Type: v1alpha1.ConditionResponsive, Status: string(metav1.ConditionFalse), Reason: v1alpha1.ReasonChangesTooOften,
		Message: engine.Truncated("krop reacts less often to what keeps changing: " + strings.Join(slices.Compact(names), ", ")),
	}}
}

// describeThrottled names an object, unless it may be another tenant's.
func (r Request) describeThrottled(object v1alpha1.ObjectKey, rows []v1alpha1.ComposedResource) string {
	if i := slices.IndexFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.Key() == object }); i >= 0 {
		return engine.Describe(rows[i])
	}
	kind := object.Resource
	for _, node := range r.Program.Nodes {
		if node.GVR.GroupResource() == object.GroupResource {
			kind = node.GVK.Kind
		}
	}
	if object.Target != v1alpha1.TargetConsumer {
		return fmt.Sprintf("the %s's %s", object.Target, kind)
	}
	return engine.Describe(v1alpha1.ComposedResource{Target: object.Target, Kind: kind, Namespace: object.Namespace, Name: object.Name})
}

// acknowledgeLosses forgets the losses that the user knows of, and those of children that were only hidden.
func (r Request) acknowledgeLosses(rows []v1alpha1.ComposedResource) {
	_, token := losses(rows)
	for i := range rows {
		if row := &rows[i]; row.LostUID == row.UID || (engine.IsRecreated(*row) && r.Instance.GetAnnotations()[v1alpha1.AnnotationAcknowledgeDataLoss] == token) {
			row.LostUID = ""
		}
	}
}
