package plane

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// maxTrials bounds the dry runs of one search. Finding one addition among a thousand takes about twenty. Beyond it, nothing is removed.
const maxTrials = 32

var errTooManyTrials = errors.New("too many fields to try")

// refusedApply is an apply that an API server has found invalid. The template may be valid, and only conflict with what others have
// added, such as a second handler in a probe. The error may name either side or neither, so dry runs find out which.
type refusedApply struct {
	server        *server
	at            Object
	desired, live *unstructured.Unstructured
	options       WriteOptions
	refusal       error
}

// resolve applies the template without the additions of kubectl that it conflicts with. If that does not help, it returns the refusal,
// with the other managers whose additions are in the way.
func (r refusedApply) resolve(ctx context.Context) (*unstructured.Unstructured, error) {
	ofKubectl := managedfields.InVersionOf(r.desired, managedfields.IsOfKubectl)
	edits, err := r.conflicting(ctx, ofKubectl)
	if len(edits) > 0 {
		return r.applyWithout(ctx, edits, ofKubectl)
	}
	if err == nil && namesFields(r.refusal) {
		var foreign managedfields.Additions
		if foreign, err = r.conflicting(ctx, managedfields.InVersionOf(r.desired, isForeign)); len(foreign) > 0 {
			return nil, r.blame(foreign)
		}
	}
	if apierrors.IsConflict(err) || IsTransient(err) { // the refusal may not be the last word
		return nil, err
	}
	return nil, r.refusal
}

func isForeign(entry metav1.ManagedFieldsEntry) bool {
	return entry.Subresource == "" && v1alpha1.InstanceOfManager(entry.Manager) == ""
}

func namesFields(refusal error) bool {
	return slices.ContainsFunc(invalidFields(refusal), func(cause metav1.StatusCause) bool { return cause.Field != "" })
}

// conflicting returns additions of some managers without which the apply is valid, and none that could stay.
func (r refusedApply) conflicting(ctx context.Context, by managedfields.Managers) (managedfields.Additions, error) {
	all, err := managedfields.AdditionsBy(by, r.live, r.desired, r.options.FieldManager, r.options.Spared)
	if len(all) == 0 {
		return nil, err
	}
	s := &conflictSearch{refusedApply: r}
	if isValid, err := s.isValidWithout(ctx, all); !isValid {
		return nil, err
	}
	if isValid, err := s.isValidWithout(ctx, nil); isValid || err != nil { // an update accepts more than an apply, such as repeated keys
		return nil, err
	}
	return s.needed(ctx, nil, all)
}

func (r refusedApply) dryRunWithout(ctx context.Context, removed managedfields.Additions) (*unstructured.Unstructured, error) {
	applied, err := managedfields.AppliedWithout(removed, r.live, r.desired, r.options.FieldManager)
	if err != nil {
		return nil, err
	}
	options := WriteOptions{FieldManager: r.options.FieldManager, DryRun: true, Strict: true}
	return r.server.Update(ctx, r.at.GVR, under(applied, r.live), options)
}

func (r refusedApply) applyWithout(ctx context.Context, removed managedfields.Additions, from managedfields.Managers) (*unstructured.Unstructured, error) {
	if r.options.DryRun {
		return r.dryRunWithout(ctx, removed)
	}
	claimed, err := managedfields.Transfer{From: from, To: placeholder, Takes: removed.Contain}.In(r.live, r.desired)
	if err != nil {
		return nil, err
	}
	answer, _, err := r.server.applyClaimed(ctx, r.at, claimed, r.desired, r.options)
	return answer, err
}

// blame adds a cause for each addition to the refusal.
func (r refusedApply) blame(foreign managedfields.Additions) error {
	status, _ := answer(r.refusal)
	status.Details = status.Details.DeepCopy()
	for _, path := range foreign {
		cause := metav1.StatusCause{
			Type: metav1.CauseTypeFieldManagerConflict, Field: managedfields.NameOf(path),
			Message: fmt.Sprintf("was set by %q, and does not fit the blueprint: tell the provider", r.managerOf(path)),
		}
		status.Details.Causes = append(status.Details.Causes, cause)
		status.Message += "; " + cause.Field + ": " + cause.Message
	}
	return &apierrors.StatusError{ErrStatus: status}
}

func (r refusedApply) managerOf(path fieldpath.Path) string {
	for _, entry := range r.live.GetManagedFields() {
		_, owned, err := managedfields.Split([]metav1.ManagedFieldsEntry{entry}, "")
		if err == nil && isForeign(entry) && owned.Has(path) {
			return entry.Manager
		}
	}
	return ""
}

// conflictSearch halves the additions until each that is left has to go.
type conflictSearch struct {
	refusedApply
	trials int
}

func (s *conflictSearch) isValidWithout(ctx context.Context, removed managedfields.Additions) (bool, error) {
	s.trials++
	if s.trials > maxTrials {
		return false, errTooManyTrials
	}
	_, err := s.dryRunWithout(ctx, removed)
	if apierrors.IsInvalid(err) {
		return false, nil
	}
	return err == nil, err
}

// needed returns those of the candidates that have to go. The apply must be valid without gone and all candidates, and not without gone alone.
func (s *conflictSearch) needed(ctx context.Context, gone, candidates managedfields.Additions) (managedfields.Additions, error) {
	if len(candidates) == 1 {
		return candidates, nil
	}
	first, second := candidates[:len(candidates)/2], candidates[len(candidates)/2:]
	for _, half := range []managedfields.Additions{first, second} {
		isEnough, err := s.isValidWithout(ctx, slices.Concat(gone, half))
		if err != nil {
			return nil, err
		}
		if isEnough {
			return s.needed(ctx, gone, half)
		}
	}
	ofFirst, err := s.needed(ctx, slices.Concat(gone, second), first)
	if err != nil {
		return nil, err
	}
	ofSecond, err := s.needed(ctx, slices.Concat(gone, ofFirst), second)
	if err != nil {
		return nil, err
	}
	return slices.Concat(ofFirst, ofSecond), nil
}
