package blueprint

import (
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

// takeConsents removes the annotations for one write from the object that is stored. A consent to lose data is also part of the revision,
// which may be stored after a pause or a restart. Until then the status has it.
func (w *write) takeConsents(object, old *unstructured.Unstructured, blueprint *v1alpha1.ResourceGraphDefinition, stage kro.Stage) error {
	w.consent = consent.Take(object, old)
	if err := consent.CheckOnce(blueprint); err != nil {
		return invalid(blueprint.Name, field.ErrorList{err})
	}
	status := &blueprint.Status
	if stage == kro.Submitted {
		status.PendingDataLoss = nil // it was for another graph
	}
	if status.ObservedSpecHash == engine.SpecHash(blueprint.Spec) {
		return nil
	}
	for _, value := range slices.Concat(consent.Split(w.consent.After[consent.DataLoss.Key]), w.consent.Added(consent.DataLoss)) {
		if id := consent.Word(value); w.consent.Accepts(consent.DataLoss, tie(blueprint, id)) {
			status.PendingDataLoss = append(status.PendingDataLoss, id)
		}
	}
	status.PendingDataLoss = slices.Compact(slices.Sorted(slices.Values(status.PendingDataLoss)))
	return nil
}

// tie is the consent for the step from the present revision to this graph. The same edit needs another one after a rollback.
func tie(blueprint *v1alpha1.ResourceGraphDefinition, word string) string {
	return consent.Tie(word, strconv.FormatInt(blueprint.Status.Revision, 10), engine.SpecHash(blueprint.Spec))
}

// tieAll is tie for the ids of resources.
func tieAll(blueprint *v1alpha1.ResourceGraphDefinition, ids []string) (tied []string) {
	for _, id := range ids {
		tied = append(tied, tie(blueprint, id))
	}
	return tied
}

func mayBreak(by consent.Write, blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return by.Accepts(consent.Breaking, tie(blueprint, consent.Yes))
}

// howToBreak ends the rejection of a breaking change.
func howToBreak(by consent.Write, blueprint *v1alpha1.ResourceGraphDefinition) string {
	return by.Advice(consent.Breaking, []string{tie(blueprint, consent.Yes)})
}
