package packages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// maxFields bounds the changes of one object in an answer.
const maxFields = 100

// preview dry-runs each object that a revision changes. It fails if any is rejected, unless that is for something that is still to come.
func (in *installation) preview(ctx context.Context, isDryRun bool) (changes []v1alpha1.ObjectChange, _ error) {
	if denied, err := in.deniedWrites(ctx); err != nil {
		return nil, err
	} else if len(denied) > 0 {
		return nil, forbidden(in.p, in.authorLacks(denied...))
	}
	var errs field.ErrorList
	for _, it := range in.items {
		if err := in.checkWritable(it); err != nil {
			errs = append(errs, in.rejected(it, err)...)
		}
	}
	if len(errs) > 0 {
		return nil, invalid(in.p, errs...)
	}
	for _, run := range in.dryRunAll(ctx, isDryRun) {
		for _, text := range run.warnings {
			warningsOf{ctx, run.objectKey}.add(text)
		}
		if isRejection(run.err) {
			errs = append(errs, in.rejected(run.item, run.err)...)
		} else if run.err != nil {
			return nil, unavailable(run.item, run.err)
		}
		changes = append(changes, run.change)
	}
	if len(errs) > 0 {
		return nil, invalid(in.p, errs...)
	}
	going, staying, err := in.sortLeftovers(ctx)
	if err != nil {
		return nil, registry.Unavailable("what the earlier revision leaves can't be read now", err)
	}
	for _, row := range going {
		change := v1alpha1.ObjectChange{Kind: row.Kind, Name: row.Name, Action: v1alpha1.ActionDelete}
		if row.Kind == kindFunction {
			change.Message = "once no revision of a blueprint names it"
		}
		changes = append(changes, change)
	}
	for _, row := range staying {
		changes = append(changes, v1alpha1.ObjectChange{Kind: row.Kind, Name: row.Name, Action: v1alpha1.ActionRelease, Message: "it stays: " + row.Message})
	}
	warnOf(ctx, changes, isDryRun)
	return changes, nil
}

// warningsOf passes the warnings about an object on to the request.
type warningsOf struct {
	request context.Context
	about   objectKey
}

func (w warningsOf) add(text string) {
	warning.AddWarning(w.request, "", fmt.Sprintf("%s: %s", w.about, text))
}

// warnOf tells kubectl what needs attention. A dry run also names what it would delete.
func warnOf(ctx context.Context, changes []v1alpha1.ObjectChange, isDryRun bool) {
	for _, change := range changes {
		about := warningsOf{ctx, objectKey{change.Kind, change.Name}}
		switch {
		case registry.AsksForChanges(ctx): // the answer says it
		case change.Action == v1alpha1.ActionDelete && isDryRun:
			about.add(strings.TrimSpace("it would be deleted " + change.Message))
		case change.Action != v1alpha1.ActionDelete && change.Message != "":
			about.add(change.Message)
		}
	}
}

func isConsent(cause metav1.StatusCause) bool {
	return slices.ContainsFunc(consents, func(key string) bool {
		return cause.Field == field.NewPath("metadata", "annotations").Key(key).String()
	})
}

// needsConsent says whether an edit is rejected for what it does to existing instances.
func needsConsent(rejection error) bool { return slices.ContainsFunc(causesOf(rejection), isConsent) }

// rejected turns the rejection of an object into errors of the Package. An annotation that would allow it belongs on the Package.
func (in *installation) rejected(it *item, rejection error) (errs field.ErrorList) {
	for _, cause := range causesOf(rejection) {
		about, why := fmt.Sprintf("%s of %s %s: ", it, it.from.Name, it.from.Version), strings.TrimPrefix(cause.Message, "Forbidden: ")
		if isConsent(cause) {
			errs = append(errs, &field.Error{Type: field.ErrorTypeForbidden, Field: cause.Field, Detail: about + why})
		} else {
			errs = append(errs, field.Invalid(specPath("version"), in.p.Spec.Version, about+strings.TrimPrefix(cause.Field+": "+why, ": ")))
		}
	}
	return errs
}

func unavailable(it *item, err error) error {
	return apierrors.NewServiceUnavailable(fmt.Sprintf("%s: %v", it, registry.Unavailable("it can't be checked now", err)))
}

// fieldChanges leaves out krop's own mark.
func fieldChanges(live, next *unstructured.Unstructured) []v1alpha1.FieldChange {
	v1alpha1.Annotate(next, v1alpha1.AnnotationPackageContent, live.GetAnnotations()[v1alpha1.AnnotationPackageContent])
	fields := engine.Diff(live, next)
	return fields[:min(len(fields), maxFields)]
}

// versionChanges compares two revisions. before is nil for the first.
func versionChanges(before, after *v1alpha1.PackageRevision) (changes []v1alpha1.VersionChange) {
	var earlier []v1alpha1.PinnedPackage
	if before != nil {
		earlier = before.Packages
	}
	for _, pin := range after.Packages {
		change := v1alpha1.VersionChange{Name: pin.Name, To: pin.Version}
		if i := slices.IndexFunc(earlier, func(other v1alpha1.PinnedPackage) bool { return other.Name == pin.Name }); i >= 0 {
			change.From = earlier[i].Version
		}
		if !hasDigest(earlier, pin.Digest) {
			changes = append(changes, change)
		}
	}
	for _, pin := range earlier {
		if !hasPackage(after.Packages, pin.Name) {
			changes = append(changes, v1alpha1.VersionChange{Name: pin.Name, From: pin.Version})
		}
	}
	return changes
}
