package blueprint

import (
	"cmp"
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// checkRenames compares the ids of an edit with those of the stored revisions.
func checkRenames(ctx context.Context, revisions history, after engine.Edition) field.ErrorList {
	newest, known := revisions.newest(), revisions.ids()
	before := engine.Edition{Program: &engine.Program{FirstIDs: newest.FirstIDs}, Resources: revisions.resourcesOf(newest.Revision)}
	errs := checkFirstIDs(after)
	for i, resource := range after.Resources {
		at := field.NewPath("spec", "resources").Index(i)
		replaced, first := after.Replaced(v1alpha1.NodeID(resource.ID), before), after.FirstIDs.Of(resource.ID)
		switch {
		case replaced != "" && resource.PreviousID != "" && !known.Has(resource.PreviousID):
			errs = append(errs, field.Invalid(at.Child("previousId"), resource.PreviousID,
				fmt.Sprintf("no revision has this id, so the children of %q would be replaced", replaced)))
		case replaced != "":
			warning.AddWarning(ctx, "", fmt.Sprintf("%s: the children of %q are replaced by new, empty ones. If you have renamed it to %q, set previousId: %s to keep them",
				at, replaced, resource.ID, before.FirstIDs.Of(string(replaced))))
		case resource.ExternalRef == nil && first != cmp.Or(resource.PreviousID, resource.ID):
			warning.AddWarning(ctx, "", fmt.Sprintf("%s: only krop's storage knows the first id of %q. Set previousId: %s, so that its children are found even if that is lost",
				at, resource.ID, first))
		}
	}
	return errs
}

// checkFirstIDs rejects an id that another resource has had. An instance that skips the rename could not tell whose its child is.
func checkFirstIDs(edition engine.Edition) (errs field.ErrorList) {
	owners := map[string]int{}
	for i, resource := range edition.Resources {
		first := edition.FirstIDs.Of(resource.ID)
		owner, taken := owners[first]
		if !taken {
			owners[first] = i
			continue
		}
		if edition.Resources[owner].ID == first {
			owner, i = i, owner // the renamed one has the children
		}
		at := field.NewPath("spec", "resources").Index(i).Child("id")
		errs = append(errs, field.Invalid(at, edition.Resources[i].ID, engine.IDInUse(edition.Resources[owner].ID)))
	}
	return errs
}
