package reservation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Exists is false if a managed resource shows that its provider has created nothing yet. Of other kinds, krop can't tell.
func Exists(live *unstructured.Unstructured, rule knownkinds.Rule) bool {
	if !rule.Managed {
		return true
	}
	observed, _, _ := unstructured.NestedMap(live.Object, "status", "atProvider")
	wasSeen := len(observed) > 0 || conditionStatus(live, v1alpha1.ConditionReady) == metav1.ConditionTrue || live.GetAnnotations()[annotationCreated] != ""
	return wasSeen || (externalName(live) != "" && conditionStatus(live, v1alpha1.ConditionSynced) != metav1.ConditionFalse)
}

// conditionStatus is empty if the object lacks the condition.
func conditionStatus(live *unstructured.Unstructured, of string) metav1.ConditionStatus {
	conditions, _, _ := unstructured.NestedSlice(live.Object, "status", "conditions")
	for _, item := range conditions {
		if condition, _ := item.(map[string]any); text(condition, "type") == of {
			return metav1.ConditionStatus(text(condition, "status"))
		}
	}
	return ""
}

const annotationCreated = "crossplane.io/external-create-succeeded"

// Change is the first part in which two external objects differ.
type Change struct{ Part, From, To string }

// ChangeTo compares a present name with the planned one. A part of the location that only one has may be a default.
func (e External) ChangeTo(next External) (_ Change, differs bool) {
	switch {
	case e.Name != next.Name:
		return Change{"name", e.Name, next.Name}, true
	case e.Config != next.Config:
		return Change{"provider config", e.Config, next.Config}, true
	}
	for _, field := range slices.Sorted(maps.Keys(e.Location)) {
		was, is := e.Location[field], next.Location[field]
		// A provider keeps what it has resolved, whatever the selector says later.
		if is.Value+is.Reference != "" && was.Value+was.Reference != "" && !was.isSame(is) {
			return Change{field, was.String(), is.String()}, true
		}
	}
	return Change{}, false
}

func (p parent) String() string { return cmp.Or(p.Value, p.Reference, p.Selector) }

// LiesIn says whether the name lies within an object of a namespace that matches, as a database does within its server.
func (e External) LiesIn(matches func(namespace string) bool) bool {
	return e.Config == "" && slices.ContainsFunc(slices.Collect(maps.Values(e.Location)), func(at parent) bool {
		namespace, _, _ := strings.Cut(at.Reference, "/")
		return at.Value == "" && matches(namespace)
	})
}

// within describes the location.
func (e External) within() string {
	var parts []string
	if e.Config != "" {
		parts = append(parts, "provider config "+e.Config)
	}
	for _, field := range slices.Sorted(maps.Keys(e.Location)) {
		parts = append(parts, field+" "+e.Location[field].String())
	}
	return strings.Join(parts, ", ")
}
