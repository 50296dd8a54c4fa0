package packages

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

const (
	kindCRD       = "CustomResourceDefinition"
	kindFunction  = "Function"
	kindBlueprint = "ResourceGraphDefinition"
	kindOperation = "Operation"
)

// objects are those of a workspace, of the kinds that packages install.
type objects map[objectKey]*unstructured.Unstructured

type objectKey struct{ kind, name string }

func (k objectKey) String() string {
	if k.kind == kindBlueprint {
		return fmt.Sprintf("blueprint %q", k.name)
	}
	return fmt.Sprintf("%s %q", k.kind, k.name)
}

func keyOfRow(row v1alpha1.PackageObject) objectKey { return objectKey{row.Kind, row.Name} }

// item is an object as a package wants it, with its defaults.
type item struct {
	objectKey
	from   v1alpha1.PinnedPackage
	object *unstructured.Unstructured
	mark   mark
	// owner is the package that the object's label names. It is from's, unless another package has installed the same Function first.
	owner string
	// invalid is set if the object doesn't fit its kind.
	invalid error
	// ignored says what krop has left out of the publisher's object.
	ignored []string
	// predecessor is the Function whose runtime a new one takes over; nil if there is none.
	predecessor *unstructured.Unstructured
}

func (it *item) row(state v1alpha1.PackageObjectState, message string) v1alpha1.PackageObject {
	return v1alpha1.PackageObject{Kind: it.kind, Name: it.name, Package: it.owner, State: state, Message: engine.Truncated(message)}
}

// problem is why an object is not written, not ready or not deleted. The command, if there is one, solves it.
type problem struct{ reason, message, command string }

func (it *item) rowWith(state v1alpha1.PackageObjectState, why problem) v1alpha1.PackageObject {
	row := it.row(state, why.message)
	row.Reason, row.Command = why.reason, why.command
	return row
}

// mark is the value of AnnotationPackageContent. It describes the object in the package, before defaults.
type mark struct {
	Hash string `json:"hash"`
	// Settings has the hashes of those that the package sets, and Overrides of those that a Package sets.
	Settings  map[setting]string `json:"settings,omitempty"`
	Overrides map[setting]string `json:"overrides,omitempty"`
	// Labels and Annotations have the keys that the package sets.
	Labels      []string `json:"labels,omitempty"`
	Annotations []string `json:"annotations,omitempty"`
	// Source is the repository of the package. Marks of storage format 5 have none.
	Source string `json:"source,omitempty"`
	// Version is that of the package at the last write. Spec is the hash of what krop has written, without the settings.
	Version string `json:"version,omitempty"`
	Spec    string `json:"spec,omitempty"`
	// Adopted says that no package has created the object, so none deletes it.
	Adopted bool `json:"adopted,omitempty"`
}

func (m mark) String() string {
	encoded, _ := json.Marshal(m) // strings and a bool
	return string(encoded)
}

func markOf(live *unstructured.Unstructured) (m mark) {
	_ = json.Unmarshal([]byte(live.GetAnnotations()[v1alpha1.AnnotationPackageContent]), &m) // only krop writes it
	return m
}

func packageOf(live *unstructured.Unstructured) string {
	return live.GetLabels()[v1alpha1.LabelPackage]
}

// newItem takes over the object.
func newItem(object *unstructured.Unstructured, from v1alpha1.PinnedPackage, of *kind.Kind) *item {
	it := &item{objectKey: objectKey{object.GetKind(), object.GetName()}, from: from, owner: from.Name, object: object}
	object.SetLabels(withoutReserved(object.GetLabels()))
	object.SetAnnotations(withoutReserved(object.GetAnnotations()))
	for _, s := range providerSettings {
		if it.kind == kindFunction && s.hashIn(object) != "" {
			s.removeFrom(object)
			it.ignored = append(it.ignored, fmt.Sprintf("krop ignores the package's spec.%s: only you can set it, in spec.overrides", s))
		}
	}
	it.mark = mark{
		Hash: engine.HashOf(object.Object), Settings: hashesIn(object, settings[it.kind]), Source: from.Source,
		Labels: slices.Sorted(maps.Keys(object.GetLabels())), Annotations: slices.Sorted(maps.Keys(object.GetAnnotations())),
	}
	var unknown []string
	if unknown, it.invalid = of.Prepare(object); len(unknown) > 0 {
		it.invalid = fmt.Errorf("this version of krop doesn't know its field %q", unknown[0])
	}
	return it
}

func withoutReserved(values map[string]string) map[string]string {
	maps.DeleteFunc(values, func(key, _ string) bool { return kind.Reserved(key) || key == v1alpha1.AnnotationAllowBreaking })
	return values
}

func specOf(object *unstructured.Unstructured) map[string]any {
	spec, _ := object.Object["spec"].(map[string]any)
	return spec
}

// hasContent says whether the package has nothing new for an object, which may be nil.
func (it *item) hasContent(live *unstructured.Unstructured) bool {
	return live != nil && packageOf(live) == it.owner && markOf(live).Hash == it.mark.Hash
}

// isWritten says whether the overrides have nothing new either.
func (it *item) isWritten(live *unstructured.Unstructured) bool {
	return it.hasContent(live) && maps.Equal(markOf(live).Overrides, it.mark.Overrides)
}

// isModified says whether an object's spec differs from the item's in more than the settings.
func (it *item) isModified(live *unstructured.Unstructured) bool {
	if it.hasContent(live) && markOf(live).Spec == specHash(live) {
		return false // krop has written it so, perhaps with the fields that a rollback keeps
	}
	return !equality.Semantic.DeepEqual(specOf(withoutSettings(it.object)), specOf(withoutSettings(live)))
}

// isEdited says whether more than the settings have changed since krop has written an object. It is false if the mark can't tell.
func isEdited(live *unstructured.Unstructured) bool {
	written := markOf(live).Spec
	return written != "" && written != specHash(live)
}

func specHash(object *unstructured.Unstructured) string {
	return engine.HashOf(specOf(withoutSettings(object)))
}

// over returns the object to write in place of live, which is nil if there is none. What others have added to its metadata stays.
func (it *item) over(live *unstructured.Unstructured, p *v1alpha1.Package) *unstructured.Unstructured {
	next := cmp.Or(live, it.object).DeepCopy()
	last, now := markOf(next), it.mark
	now.Version, now.Spec = it.from.Version, specHash(it.object)
	now.Adopted = last.Adopted || live != nil && packageOf(live) == ""
	if it.owner != it.from.Name {
		now.Source = last.Source
	}
	labels := replaced(next.GetLabels(), last.Labels, it.object.GetLabels())
	annotations := replaced(next.GetAnnotations(), last.Annotations, it.object.GetAnnotations())
	if live != nil && it.kind == kindBlueprint {
		maps.Copy(annotations, consentsOf(p))
	}
	labels[v1alpha1.LabelPackage], annotations[v1alpha1.AnnotationPackageContent] = it.owner, now.String()
	next.SetLabels(labels)
	next.SetAnnotations(annotations)
	if next.Object["spec"] = runtime.DeepCopyJSON(specOf(it.object)); specOf(next) != nil {
		it.keepSettings(next, live)
	}
	return next
}

func replaced(live map[string]string, before []string, now map[string]string) map[string]string {
	next := map[string]string{}
	maps.Copy(next, live)
	maps.DeleteFunc(next, func(key, _ string) bool { return slices.Contains(before, key) })
	maps.Copy(next, now)
	return next
}

// whyNotReady reads the status of an object as Helm and Flux do. It is empty if the object is ready.
func whyNotReady(live *unstructured.Unstructured) problem {
	var status struct {
		ObservedGeneration int64              `json:"observedGeneration"`
		Conditions         []metav1.Condition `json:"conditions"`
	}
	fields, _ := live.Object["status"].(map[string]any)
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status)
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	if err != nil || ready == nil || status.ObservedGeneration < live.GetGeneration() {
		return problem{reason: v1alpha1.ReasonPending, message: "krop has not looked at it yet"}
	}
	for _, c := range status.Conditions {
		if c.Type == v1alpha1.ConditionStalled || c.Type == v1alpha1.ConditionReconciling || c.Type == ready.Type && c.Status != metav1.ConditionTrue {
			return problem{reason: c.Reason, message: c.Reason + ": " + c.Message}
		}
	}
	return problem{}
}
