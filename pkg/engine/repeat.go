package engine

import (
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// The errors of RequestRepeat continue a sentence that begins with the child's name.
var (
	// ErrNotFailed is for a run that is under way, or has succeeded.
	ErrNotFailed = errors.New("has not failed: only a failed Job can be repeated")
	// ErrRunKept is for a run that the rule of deletion would not let krop replace.
	ErrRunKept = errors.New("cannot be replaced, since it holds data or its deletionPolicy keeps it")
)

// RequestRepeat notes in the instance's inventory that a failed run is to be replaced. The note names the run by its UID, so it causes
// exactly one more run, whichever replica reads it and however often.
func RequestRepeat(instance *unstructured.Unstructured, child v1alpha1.ObjectKey) error {
	composition, err := CompositionOf(instance)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool { return row.Key() == child })
	if at < 0 {
		return ErrNotFailed
	}
	row := &composition.Resources[at]
	ran := ranAs(*row)
	if ran == nil || readiness.Of(readiness.Input{Object: ran}).Level != readiness.Failed {
		return ErrNotFailed
	}
	if row.HoldsData != v1alpha1.DataNone || row.DeletionPolicy.Keeps() {
		return ErrRunKept
	}
	row.RepeatUID = ran.GetUID()
	return SetComposition(instance, composition)
}

// Repeats says whether the object is a failed run that somebody has asked to repeat.
func (r Run) Repeats(live metav1.Object) bool { return r.repeatsUID(live.GetUID()) }

func (r Run) repeatsUID(uid types.UID) bool { return uid != "" && uid == r.repeated }
