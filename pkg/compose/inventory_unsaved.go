package compose

import (
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// describeUnsaved names the failed step for which an earlier instance has left a child, and says how to get rid of the child. Both are
// empty for any other child.
func (inv *inventory) describeUnsaved(key v1alpha1.ObjectKey) (step, riddance string) {
	request, live := inv.scope.request, (*unstructured.Unstructured)(nil)
	if state := inv.children[key]; state != nil {
		live = state.live
	}
	if live == nil || deletion.WriterOfUnsaved(live, request.Instance, request.instanceKey()) == "" {
		return "", ""
	}
	riddance = "have the provider delete the Orphan " + deletion.OrphanName(request.instanceKey().Export, live.GetUID())
	if key.Target == v1alpha1.TargetConsumer {
		riddance = "delete that object"
	}
	return fmt.Sprintf("a last step (beforeDeletion) has not saved it: %s", deletion.WhyKept(live)), riddance + ", which deletes the data"
}

// withWaysOut explains a change that a child refuses, if the user may take that child for gone.
func (inv *inventory) withWaysOut(f rejection.Finding) rejection.Finding {
	step, riddance := inv.describeUnsaved(f.Key)
	if step != "" && rejection.Classify(inv.scope.request.subject(), f).Code == http.StatusUnprocessableEntity {
		ways := "Order it as it was, and if the blueprint has changed since, with its revision of then in the annotation " +
			v1alpha1.AnnotationGraphRevision + ". Or choose another name, or"
		if inv.scope.request.nobodyOrdered() {
			ways = "Have the provider undo the change of the blueprint, or"
		}
		f.Advice = fmt.Sprintf("It is left from a deleted instance of this name, since %s. %s %s", step, ways, riddance)
	}
	return f
}
