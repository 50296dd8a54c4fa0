package packages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

// maxFields bounds the changes of one object in an answer.
const maxFields = 100

// fieldChanges leaves out krop's own mark, and the consents, which don't stay.
func fieldChanges(live, next *unstructured.Unstructured) []v1alpha1.FieldChange {
	consent.Take(next, nil)
	live = live.DeepCopy()
	v1alpha1.Annotate(live, v1alpha1.AnnotationPackageContent, next.GetAnnotations()[v1alpha1.AnnotationPackageContent])
	fields := engine.Diff(live, next)
	return fields[:min(len(fields), maxFields)]
}

// versionChanges compares the pins of a workspace. Of several with one name, the first counts.
func versionChanges(before, after []v1alpha1.PinnedPackage) (changes []v1alpha1.VersionChange) {
	seen := sets.New[string]()
	for _, pin := range slices.Concat(after, before) {
		from, to := pinNamed(before, pin.Name), pinNamed(after, pin.Name)
		if seen.Has(pin.Name) || from.Digest == to.Digest {
			continue
		}
		seen.Insert(pin.Name)
		change := v1alpha1.VersionChange{Name: pin.Name, From: from.Version, To: to.Version}
		switch {
		case change.From == "" || change.To == "":
		case from.Source != to.Source:
			change.Message = fmt.Sprintf("%s replaces %s", to.Source, from.Source)
		case change.From == change.To:
			change.Message = "the tag has other content now"
		}
		changes = append(changes, change)
	}
	return changes
}

// warnOf tells kubectl what needs attention. A dry run also names what it would delete.
func warnOf(ctx context.Context, changes v1alpha1.PackageChanges, isDryRun bool) {
	moves, goes := "moves", "is removed"
	if isDryRun || len(changes.WaitsFor) > 0 {
		moves, goes = "would move", "would be removed"
	}
	for _, change := range changes.Packages {
		if change.To == "" {
			warn(ctx, fmt.Sprintf("%s %s %s, with those of its objects that nothing needs", change.Name, change.From, goes))
		} else if change.From != "" {
			warn(ctx, strings.TrimSuffix(fmt.Sprintf("%s %s from %s to %s: %s", change.Name, moves, change.From, change.To, change.Message), ": "))
		}
	}
	if len(changes.Others) > 0 {
		warn(ctx, "this also changes package/"+strings.Join(changes.Others, ", package/"))
	}
	for _, change := range changes.Objects {
		about := objectKey{change.Kind, change.Name}
		if change.Action == v1alpha1.ActionAdopt {
			about.warn(ctx, "it exists already, and becomes part of the package")
		}
		switch {
		case change.Action == v1alpha1.ActionDelete && isDryRun:
			about.warn(ctx, strings.TrimSpace("it would be deleted "+change.Message))
		case change.Action != v1alpha1.ActionDelete && change.Message != "":
			about.warn(ctx, change.Message)
		}
	}
}

func (k objectKey) warn(ctx context.Context, texts ...string) {
	for _, text := range texts {
		warn(ctx, fmt.Sprintf("%s: %s", k, text))
	}
}
