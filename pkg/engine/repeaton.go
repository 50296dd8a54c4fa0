package engine

import (
	"cmp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// A run has the hash of its repeatOn in an annotation, so another result is another template, and replaces it. This file finds the runs
// that stay although their template has changed.

// repeatSeparator follows the template's hash in Run.Hash if the resource has or had repeatOn, and the hash of that follows it.
const repeatSeparator = "/"

// PlanRepetition notes the result of repeatOn on a rendered child.
func PlanRepetition(run *unstructured.Unstructured, result string) {
	v1alpha1.Annotate(run, v1alpha1.AnnotationRepeatOn, digest(result)) // it may be long, or confidential
}

// hashOfRun begins with the hash that the template has without repeatOn.
func hashOfRun(run *unstructured.Unstructured) string {
	annotations := run.GetAnnotations()
	repeatOn := annotations[v1alpha1.AnnotationRepeatOn]
	if repeatOn == "" {
		return hashJSON(run.Object)
	}
	delete(annotations, v1alpha1.AnnotationRepeatOn)
	if len(annotations) == 0 {
		annotations = nil
	}
	template := run.DeepCopy()
	template.SetAnnotations(annotations)
	return hashJSON(template.Object) + repeatSeparator + repeatOn
}

// unrepeated returns the result of a row's run if that has succeeded, and still counts for the planned one. hash is then what the row has
// to remember. To add or remove repeatOn only repeats a run whose template changes too. live may be nil.
func (n *NodePlan) unrepeated(row v1alpha1.ComposedResource, live *unstructured.Unstructured, planned string) (hash, result string) {
	template, repeatOn, has := strings.Cut(planned, repeatSeparator)
	wasTemplate, wasRepeatOn, had := strings.Cut(row.RunHash, repeatSeparator)
	isSame := template == wasTemplate
	if repeatOn != "" && wasRepeatOn != "" {
		isSame = repeatOn == wasRepeatOn
	}
	if !isSame || (!has && !had) {
		return "", ""
	}
	if live != nil {
		if live.GetUID() != row.UID { // the row is about an earlier run
			return "", ""
		}
		row.RunResult = cmp.Or(n.resultOf(live, !n.HasReadyWhen), row.RunResult)
	}
	ran := ranAs(row)
	if ran == nil || readiness.Of(readiness.Input{Object: ran, Known: n.knownKind()}).Level == readiness.Failed {
		return "", ""
	}
	return template + repeatSeparator + repeatOn, row.RunResult
}
