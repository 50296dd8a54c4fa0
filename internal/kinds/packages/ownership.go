package packages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var errNotAdopted = errors.New("it differs from the package's")

// lists says whether status.objects has a live object, with the package that its label names.
func (in *installation) lists(key objectKey) bool {
	return slices.ContainsFunc(in.p.Status.Objects, func(row v1alpha1.PackageObject) bool {
		return keyOfRow(row) == key && row.Package == packageOf(in.live[key])
	})
}

// owns says whether a live object is of a package that is or was part of the Package, or is a Function that the Package shares.
// What a deleted Package has left may be of another publisher's package with the same name, or the provider's own work.
func (in *installation) owns(key objectKey) bool {
	last := markOf(in.live[key])
	return in.lists(key) || slices.ContainsFunc(in.p.Status.Revisions, func(r v1alpha1.PackageRevision) bool {
		pin := pinNamed(r.Packages, packageOf(in.live[key]))
		return pin.Name != "" && (in.shared.Has(key) || cmp.Or(last.Source, pin.Source) == pin.Source && !last.Adopted && !isEdited(in.live[key]))
	})
}

// noteSources completes the marks that have no source, before the Package that knows it is gone.
func (in *installation) noteSources(ctx context.Context) error {
	note := func(stored *unstructured.Unstructured) {
		if m := markOf(stored); m.Hash != "" && m.Source == "" {
			for _, revision := range in.p.Status.Revisions {
				m.Source = cmp.Or(pinNamed(revision.Packages, packageOf(stored)).Source, m.Source)
			}
			v1alpha1.Annotate(stored, v1alpha1.AnnotationPackageContent, m.String())
		}
	}
	for key, live := range in.live {
		if in.lists(key) && markOf(live).Source == "" {
			if _, err := in.Installable[key.kind].Records.EditMetadata(ctx, kinds.KeyOf(live).Record(), note); err != nil {
				return err
			}
		}
	}
	return nil
}

// wants says whether a Package lists an object of a package as part of its current revision.
func wants(p *v1alpha1.Package, key objectKey, owner string) bool {
	return slices.ContainsFunc(p.Status.Objects, func(row v1alpha1.PackageObject) bool {
		return keyOfRow(row) == key && row.Package == owner && row.State != v1alpha1.ObjectKept
	})
}

// claimant is another Package that wants a live object; nil if there is none. The workspace has one version of each package, so others
// that have one of this Package's packages want no more of it than this one does.
func (in *installation) claimant(key objectKey) *v1alpha1.Package {
	owner := packageOf(in.live[key])
	for _, other := range in.others {
		current := other.Status.Current()
		if other.DeletionTimestamp != nil || current == nil || hasPackage(in.pins, owner) && hasPackage(current.Packages, owner) {
			continue
		}
		if wants(other, key, owner) {
			return other
		}
	}
	return nil
}

// checkWritable fails if an item is invalid, or would take an object. An upgrade may move one from package to package. One that no Package
// wants is adopted if that leaves its spec as it is, or if the Package's annotation names it.
func (in *installation) checkWritable(it *item) error {
	live := in.live[it.objectKey]
	switch {
	case it.invalid != nil || live == nil || it.hasContent(live):
		return it.invalid
	case in.claimant(it.objectKey) != nil:
		return fmt.Errorf("it exists and is part of the package %s, and %s needs it as it is", packageOf(live), titleOf(in.claimant(it.objectKey)))
	case in.owns(it.objectKey) || !it.isModified(live) || slices.Contains(listIn(in.p, v1alpha1.AnnotationAdopt), it.reference()):
		return nil
	}
	whose := "not part of a package"
	if packageOf(live) != "" {
		whose = strings.TrimSuffix("part of the package "+packageOf(live)+" from "+markOf(live).Source, " from ")
	}
	return fmt.Errorf("it exists and is %s, and %w: to overwrite it with that of %s, add %s to the Package's annotation %s",
		whose, errNotAdopted, it.from.Source, it.reference(), v1alpha1.AnnotationAdopt)
}

// overwrites says what the write of an item replaces that the versions of the workspace don't show.
func (in *installation) overwrites(it *item) (texts []string) {
	live := in.live[it.objectKey]
	if live == nil || !it.isModified(live) {
		return nil
	}
	if isEdited(live) || in.storedRow(it).State == v1alpha1.ObjectModified {
		texts = append(texts, "it was edited, and the package overwrites the edit")
	}
	if packageOf(live) != "" && !in.lists(it.objectKey) && !in.shared.Has(it.objectKey) {
		texts = append(texts, fmt.Sprintf("it is left from %s, and moves to %s %s", strings.TrimSpace(packageOf(live)+" "+markOf(live).Version), it.from.Name, it.from.Version))
	}
	return texts
}

// warnOfAdoptions names entries of the annotation that have no effect. They are no error, since another version may have the object.
func (in *installation) warnOfAdoptions(ctx context.Context) {
	for _, entry := range listIn(in.p, v1alpha1.AnnotationAdopt) {
		if !slices.ContainsFunc(in.items, func(it *item) bool { return it.reference() == entry }) {
			warn(ctx, fmt.Sprintf("%s: %q is no object of the packages; expected rgd/NAME, function/NAME or operation/NAME", v1alpha1.AnnotationAdopt, entry))
		}
	}
}

// reference names an object as kubectl does.
func (k objectKey) reference() string {
	if k.kind == kindBlueprint {
		return "rgd/" + k.name
	}
	return strings.ToLower(k.kind) + "/" + k.name
}
