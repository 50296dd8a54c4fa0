package packages

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

// preview checks what a write does to the objects of the whole workspace.
type preview struct {
	*Controller
	// installations are those of the Package that is written, and then of the others that get a revision. They share the live objects.
	installations []*installation
	// runs has one for each object that would be written.
	runs []*dryRun
	// inventory is status.objects of the Package that is written.
	inventory []v1alpha1.PackageObject
}

// newPreview takes all Packages as they would be, and those of them that change.
func (c *chooser) newPreview(ctx context.Context, all, changed []*v1alpha1.Package) (*preview, error) {
	live, err := c.liveIn(ctx, logicalcluster.From(c.p))
	if err != nil {
		return nil, err
	}
	v, wanted := &preview{Controller: c.Controller}, objects{}
	all = slices.Clone(all)
	for i := range all {
		all[i] = new(*all[i]) // these get the new inventories, which say what is still claimed
	}
	for _, p := range changed {
		in := c.newInstallation(p, all, live)
		if err := in.load(ctx, c.downloads); err != nil {
			return nil, err
		}
		v.add(in, currentPins(named(c.workspace.packages, p.Name)))
		maps.Copy(wanted, in.wanted)
		in.wanted = wanted
	}
	for _, run := range v.runs {
		run.isUnderway = run.kind == kindBlueprint && slices.ContainsFunc(c.workspace.active(), run.isInstalledBy)
	}
	for _, in := range slices.Backward(v.installations) {
		v.inventory = in.inventory()
		named(all, in.p.Name).Status.Objects = v.inventory
	}
	return v, nil
}

// add makes the dry runs for an installation. What another Package could not write before is no reason to reject this write.
func (v *preview) add(in *installation, before []v1alpha1.PinnedPackage) {
	for _, it := range in.items {
		i := slices.IndexFunc(v.runs, func(run *dryRun) bool { return run.objectKey == it.objectKey })
		switch row := in.storedRow(it); {
		case it.invalid == nil && it.isWritten(in.live[it.objectKey]):
			it.object = in.live[it.objectKey] // so that many Packages don't hold a copy each
		case i >= 0:
			if first := v.runs[i]; it.kind != kindFunction && first.from.Name != it.from.Name {
				first.invalid = bothHave(first.from, it.from)
			}
			it.object = v.runs[i].object
		case len(v.installations) == 0 || !hasDigest(before, it.from.Digest) || isWritten(row):
			earlier := slices.DeleteFunc(slices.Clone(v.runs), func(other *dryRun) bool { return !needs(it.object, other.object) })
			v.runs = append(v.runs, &dryRun{item: it, in: in, live: in.live[it.objectKey], earlier: earlier})
		}
		in.wanted[it.objectKey] = it.object
	}
	v.installations = append(v.installations, in)
}

// isInstalledBy says whether a Package has the item in its current revision, and nothing blocks it there.
func (it *item) isInstalledBy(p *v1alpha1.Package) bool {
	return hasDigest(currentPins(p), it.from.Digest) &&
		!slices.ContainsFunc(rowsIn(p, v1alpha1.ObjectBlocked), func(row v1alpha1.PackageObject) bool { return keyOfRow(row) == it.objectKey })
}

func (v *preview) own() *installation { return v.installations[0] }

// check dry-runs each object that changes. It fails if any is rejected, unless that is for something that is still to come.
func (v *preview) check(ctx context.Context, isDryRun bool) (changes []v1alpha1.ObjectChange, _ error) {
	v.own().warnOfAdoptions(ctx)
	if err := v.checkWritable(ctx); err != nil {
		return nil, err
	}
	v.dryRunAll(ctx, isDryRun)
	var errs field.ErrorList
	for _, run := range v.runs {
		run.warn(ctx, slices.Concat(run.ignored, run.in.overwrites(run.item), run.warnings)...)
		if isRejection(run.err) {
			errs = append(errs, v.rejected(run, run.err)...)
		} else if run.err != nil {
			return nil, apierrors.NewServiceUnavailable(fmt.Sprintf("%s: %v", run, registry.Unavailable("it can't be checked now", run.err)))
		}
		changes = append(changes, run.change)
	}
	if len(errs) > 0 {
		return nil, invalid(v.own().p, errs...)
	}
	removals, err := v.removals(ctx)
	if err != nil {
		return nil, registry.Unavailable("what the earlier revision leaves can't be read now", err)
	}
	v.own().warnOfOverrides(ctx)
	missing, _ := v.own().missingCRDs(ctx) // after an error, only the status tells
	for _, row := range missing {
		warn(ctx, describeRow(row))
	}
	return append(changes, removals...), nil
}

func (v *preview) checkWritable(ctx context.Context) error {
	for _, in := range v.installations {
		if denied, err := in.deniedWrites(ctx); err != nil {
			return err
		} else if len(denied) > 0 {
			return forbidden(v.own().p, in.authorLacks(denied...))
		}
	}
	var errs field.ErrorList
	for _, run := range v.runs {
		if err := run.in.checkWritable(run.item); errors.Is(err, errNotAdopted) && run.in.storedRow(run.item).State == v1alpha1.ObjectPending {
			return registry.TryAgain(fmt.Sprintf("%s is still being adopted", run))
		} else if err != nil {
			errs = append(errs, v.rejected(run, err)...)
		}
	}
	if len(errs) > 0 {
		return invalid(v.own().p, errs...)
	}
	return nil
}

// removals says what becomes of the objects that no Package wants any more.
func (v *preview) removals(ctx context.Context) (changes []v1alpha1.ObjectChange, _ error) {
	seen := sets.KeySet(v.own().wanted)
	add := func(row v1alpha1.PackageObject, action v1alpha1.ChangeAction, message string) {
		if !seen.Has(keyOfRow(row)) {
			seen.Insert(keyOfRow(row))
			changes = append(changes, v1alpha1.ObjectChange{Kind: row.Kind, Name: row.Name, Action: action, Message: message})
		}
	}
	var staying []v1alpha1.PackageObject
	for _, in := range v.installations {
		going, others, err := in.sortLeftovers(ctx)
		if err != nil {
			return nil, err
		}
		for _, row := range going {
			message := ""
			if row.Kind == kindFunction {
				message = "once no revision of a blueprint names it"
			}
			add(row, v1alpha1.ActionDelete, message)
		}
		staying = append(staying, others...)
	}
	for _, row := range staying {
		add(row, v1alpha1.ActionRelease, "it stays: "+row.Message)
	}
	return changes, nil
}

// rejected turns the rejection of an object into errors of the Package. An annotation that would allow it belongs on the object's Package.
func (v *preview) rejected(run *dryRun, rejection error) (errs field.ErrorList) {
	about := fmt.Sprintf("%s of %s %s: ", run, run.from.Name, run.from.Version)
	if run.in != v.own() {
		about = titleOf(run.in.p) + " has to move too: " + about
	}
	for _, cause := range causesOf(rejection) {
		why := strings.TrimPrefix(cause.Message, "Forbidden: ")
		detail := about + strings.TrimPrefix(cause.Field+": "+why, ": ")
		switch {
		case isConsent(cause) && run.in == v.own():
			errs = append(errs, &field.Error{Type: field.ErrorTypeForbidden, Field: cause.Field, Detail: about + why})
		case slices.ContainsFunc(runtimeSettings, func(s setting) bool {
			return run.mark.Overrides[s] != "" && strings.HasPrefix(cause.Field, "spec."+string(s))
		}):
			errs = append(errs, field.Invalid(specPath("overrides"), field.OmitValueType{}, detail))
		default:
			errs = append(errs, field.Invalid(specPath("version"), v.own().p.Spec.Version, detail))
		}
	}
	return errs
}
