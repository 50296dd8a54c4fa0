package packages

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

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

var (
	// settings are the fields of a spec that a provider tunes. They keep the provider's value through upgrades that don't change them.
	settings = map[string][]string{kindFunction: {"tlsSecretRef"}, kindBlueprint: {"rollout", "limits"}, kindOperation: {"suspend"}}
	// consents are the annotations that let a harmful edit pass. A blueprint gets them from the Package, and never from the publisher.
	consents = []string{v1alpha1.AnnotationAllowDataLoss, v1alpha1.AnnotationAllowBreaking}
)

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
}

func (it *item) row(state v1alpha1.PackageObjectState, message string) v1alpha1.PackageObject {
	return v1alpha1.PackageObject{Kind: it.kind, Name: it.name, Package: it.owner, State: state, Message: engine.Truncated(message)}
}

// mark is the value of AnnotationPackageContent. It describes the object in the package, before defaults.
type mark struct {
	Hash string `json:"hash"`
	// Settings has the hashes of those that the package sets.
	Settings map[string]string `json:"settings,omitempty"`
	// Labels and Annotations have the keys that the package sets.
	Labels      []string `json:"labels,omitempty"`
	Annotations []string `json:"annotations,omitempty"`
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
	it.mark = mark{
		Hash: engine.HashOf(object.Object), Settings: map[string]string{},
		Labels: slices.Sorted(maps.Keys(object.GetLabels())), Annotations: slices.Sorted(maps.Keys(object.GetAnnotations())),
	}
	for _, field := range settings[it.kind] {
		if value, isSet := specOf(object)[field]; isSet {
			it.mark.Settings[field] = engine.HashOf(value)
		}
	}
	var unknown []string
	if unknown, it.invalid = of.Prepare(object); len(unknown) > 0 {
		it.invalid = fmt.Errorf("this version of krop doesn't know its field %q", unknown[0])
	}
	return it
}

func withoutReserved(values map[string]string) map[string]string {
	maps.DeleteFunc(values, func(key, _ string) bool { return kind.Reserved(key) || slices.Contains(consents, key) })
	return values
}

func specOf(object *unstructured.Unstructured) map[string]any {
	spec, _ := object.Object["spec"].(map[string]any)
	return spec
}

// isWritten says whether the package has nothing new for an object, which may be nil.
func (it *item) isWritten(live *unstructured.Unstructured) bool {
	return live != nil && packageOf(live) == it.owner && markOf(live).Hash == it.mark.Hash
}

// isModified says whether somebody has edited more than the settings of a written object.
func (it *item) isModified(live *unstructured.Unstructured) bool {
	wanted, is := maps.Clone(specOf(it.object)), maps.Clone(specOf(live))
	for _, field := range settings[it.kind] {
		delete(wanted, field)
		delete(is, field)
	}
	return !equality.Semantic.DeepEqual(wanted, is)
}

// over returns the object to write in place of live, which is nil if there is none. What others have added to its metadata stays.
func (it *item) over(live *unstructured.Unstructured, p *v1alpha1.Package) (*unstructured.Unstructured, error) {
	encoded, err := json.Marshal(it.mark)
	if err != nil {
		return nil, err
	}
	next := cmp.Or(live, it.object).DeepCopy()
	last, spec := markOf(next), runtime.DeepCopyJSON(specOf(it.object))
	labels, annotations := replaced(next.GetLabels(), last.Labels, it.object.GetLabels()), replaced(next.GetAnnotations(), last.Annotations, it.object.GetAnnotations())
	labels[v1alpha1.LabelPackage], annotations[v1alpha1.AnnotationPackageContent] = it.owner, string(encoded)
	for _, key := range consents {
		delete(annotations, key)
		if value, isGiven := p.Annotations[key]; isGiven && live != nil && it.kind == kindBlueprint {
			annotations[key] = value
		}
	}
	for _, field := range settings[it.kind] {
		if spec != nil && last.Settings[field] == it.mark.Settings[field] {
			delete(spec, field)
			if value, isSet := specOf(next)[field]; isSet {
				spec[field] = value
			}
		}
	}
	next.SetLabels(labels)
	next.SetAnnotations(annotations)
	next.Object["spec"] = spec
	return next, nil
}

func replaced(live map[string]string, before []string, now map[string]string) map[string]string {
	next := map[string]string{}
	maps.Copy(next, live)
	maps.DeleteFunc(next, func(key, _ string) bool { return slices.Contains(before, key) })
	maps.Copy(next, now)
	return next
}

// whyNotReady reads the status of an object as Helm and Flux do. It is empty if the object is ready.
func whyNotReady(live *unstructured.Unstructured) string {
	var status struct {
		ObservedGeneration int64              `json:"observedGeneration"`
		Conditions         []metav1.Condition `json:"conditions"`
	}
	fields, _ := live.Object["status"].(map[string]any)
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status)
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	if err != nil || ready == nil || status.ObservedGeneration < live.GetGeneration() {
		return "krop has not looked at it yet"
	}
	for _, c := range status.Conditions {
		if c.Type == v1alpha1.ConditionStalled || c.Type == v1alpha1.ConditionReconciling || c.Type == ready.Type && c.Status != metav1.ConditionTrue {
			return c.Reason + ": " + c.Message
		}
	}
	return ""
}

// hasStopped takes the result of whyNotReady.
func hasStopped(why string) bool { return strings.HasPrefix(why, v1alpha1.ReasonRolloutStopped+": ") }
