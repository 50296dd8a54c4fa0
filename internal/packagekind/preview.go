package packagekind

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/internal/ownkind"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// maxFields bounds the changes of one object in an answer.
	maxFields = 100
	// checkTime is what the dry run of one blueprint may take. With less time left in the request, the controller's write is the only check.
	checkTime = 20 * time.Second
)

// preview dry-runs each object that a revision changes. It fails if any is rejected, unless that is for something that is still to come.
// ctx has a deadline.
func (in *installation) preview(ctx context.Context, isDryRun bool) (changes []v1alpha1.ObjectChange, _ error) {
	if denied, err := in.deniedWrites(ctx); err != nil {
		return nil, err
	} else if len(denied) > 0 {
		return nil, forbidden(in.p, in.authorLacks(denied...))
	}
	var errs field.ErrorList
	unwritten := in.unwritten()
	for _, it := range in.items {
		if err := in.checkWritable(it); err != nil {
			errs = append(errs, in.rejected(it, err)...)
		}
	}
	if len(errs) > 0 {
		return nil, invalid(in.p, errs...)
	}
	for i, it := range unwritten {
		change, err := in.previewItem(ctx, it, unwritten[:i], isDryRun)
		if isRejection(err) {
			errs = append(errs, in.rejected(it, err)...)
		} else if err != nil {
			return nil, unavailable(it, err)
		}
		changes = append(changes, change)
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

// previewItem takes the items that would be written before this one.
func (in *installation) previewItem(ctx context.Context, it *item, earlier []*item, isDryRun bool) (v1alpha1.ObjectChange, error) {
	change, live := v1alpha1.ObjectChange{Kind: it.kind, Name: it.name, Action: v1alpha1.ActionCreate}, in.live[it.objectKey]
	if live != nil && live.GetDeletionTimestamp() != nil {
		change.Message = "it is checked once the one that is being deleted is gone"
		return change, nil
	}
	if live != nil {
		next, err := it.over(live, in.p)
		if err != nil {
			return change, err
		}
		change.Action, change.Fields = v1alpha1.ActionUpdate, fieldChanges(live, next)
	}
	inner := in.asAuthor(ctx)
	deadline, _ := ctx.Deadline()
	switch left := time.Until(deadline); {
	case left < checkTime:
		change.Message = "there was no time to check it; the Package's status will have the result"
		return change, nil
	case !isDryRun:
		inner = registry.OnlyChecking(inner)
	}
	if registry.AsksForChanges(ctx) {
		inner = registry.AskingForChanges(inner)
	}
	if isDryRun {
		inner = warning.WithWarningRecorder(inner, warningsOf{ctx, it.objectKey})
	}
	answer, err := in.write(inner, it, []string{metav1.DryRunAll})
	if err == nil {
		if found, has, _ := unstructured.NestedMap(answer.Object, "status", v1alpha1.FieldChanges); has && live != nil {
			change.Instances, err = ownkind.Decode[v1alpha1.BlueprintChanges](&unstructured.Unstructured{Object: found})
		}
		return change, err
	}
	if isRejection(err) {
		change.Message, err = in.excuse(ctx, it, err, earlier)
	}
	return change, err
}

// excuse says what an item would wait for, or returns what remains of its rejection once the earlier items are written.
func (in *installation) excuse(ctx context.Context, it *item, rejection error, earlier []*item) (string, error) {
	awaited := slices.DeleteFunc(slices.Clone(earlier), func(other *item) bool { return !needs(it.object, other.object) })
	if remedy := in.remedyOf(ctx, it, rejection); remedy != nil && !needsConsent(rejection) {
		return remedy.message + ". Run there: " + remedy.command, nil
	}
	if len(awaited) == 0 || !apierrors.IsInvalid(rejection) {
		return "", rejection
	}
	rest := statusOf(rejection)
	rest.Details = &metav1.StatusDetails{Causes: slices.DeleteFunc(causesOf(rejection), func(cause metav1.StatusCause) bool {
		return strings.HasSuffix(cause.Field, ".function")
	})}
	// Any error may follow from the kind of a blueprint that is not there yet, and a missing right is reported like an error.
	mayPass := slices.ContainsFunc(awaited, func(other *item) bool { return other.kind == kindBlueprint }) ||
		!slices.ContainsFunc(rest.Details.Causes, func(cause metav1.StatusCause) bool { return cause.Type != metav1.CauseTypeForbidden })
	if mayPass && !needsConsent(rejection) {
		return fmt.Sprintf("it is checked once %s is written; the Package's status will have the result", awaited[len(awaited)-1]), nil
	}
	return "", &apierrors.StatusError{ErrStatus: rest}
}

// warningsOf passes the warnings about an object on to the request.
type warningsOf struct {
	request context.Context
	about   objectKey
}

// AddWarning implements warning.Recorder.
func (w warningsOf) AddWarning(agent, text string) {
	warning.AddWarning(w.request, agent, fmt.Sprintf("%s: %s", w.about, text))
}

// warnOf tells kubectl what needs attention. A dry run also names what it would delete.
func warnOf(ctx context.Context, changes []v1alpha1.ObjectChange, isDryRun bool) {
	for _, change := range changes {
		about := warningsOf{ctx, objectKey{change.Kind, change.Name}}
		switch {
		case registry.AsksForChanges(ctx): // the answer says it
		case change.Action == v1alpha1.ActionDelete && isDryRun:
			about.AddWarning("", strings.TrimSpace("it would be deleted "+change.Message))
		case change.Action != v1alpha1.ActionDelete && change.Message != "":
			about.AddWarning("", change.Message)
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
