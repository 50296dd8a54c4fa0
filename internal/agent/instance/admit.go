package instance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Request is a user's write in the cluster. Object is nil for a deletion, and Old for a create.
type Request struct {
	Object, Old *unstructured.Unstructured
	DryRun      bool
}

// Admit dry-runs a write in the workspace. It returns the rejection that the user gets, or else why the workspace could not be asked.
func (k *Kind) Admit(ctx context.Context, request Request) (rejection *metav1.Status, unchecked error) {
	var err error
	if request.Object == nil {
		err = k.newPass(request.Old, ignore).admitDeletion(ctx)
	} else {
		warnOfReserved(ctx, request)
		err = k.newPass(request.Object, ignore).admitWrite(ctx, request)
	}
	var answer apierrors.APIStatus
	if errors.As(err, &answer) && (isRejection(err) || apierrors.IsForbidden(err) || childLacksSomething(answer.Status())) {
		return new(answer.Status()), nil
	}
	if err != nil && !api.IsProblem(err) {
		err = fmt.Errorf("kcp or krop can't be reached now: %w", err)
	}
	return nil, err
}

// childLacksSomething tells a NotFound of a child, such as for its namespace, from that of an API that is not served.
func childLacksSomething(answer metav1.Status) bool {
	return answer.Code == http.StatusNotFound && answer.Details != nil &&
		slices.ContainsFunc(answer.Details.Causes, func(cause metav1.StatusCause) bool { return strings.HasPrefix(cause.Field, "resources[") })
}

func ignore(Side, *unstructured.Unstructured) {}

var dryRun = []string{metav1.DryRunAll}

func (p *pass) admitWrite(ctx context.Context, request Request) error {
	if err := checkDeletionPolicy(request); err != nil {
		return err
	}
	desired := p.desired()
	if request.Old != nil && (p.local.GetDeletionTimestamp() != nil || hashOf(p.newPass(request.Old, ignore).desired()) == hashOf(desired)) {
		return nil // such as a finalizer or an owner
	}
	binding, err := p.bindingFor(p.local.GetNamespace())
	if err != nil {
		return err
	}
	if request.Old == nil { // admission comes before the API server's AlreadyExists, which says it better than a conflict would
		if _, err := p.locals().Get(ctx, p.local.GetName(), metav1.GetOptions{}); err == nil {
			return nil
		}
	}
	if err := p.readRemote(ctx); err != nil {
		return err
	}
	if err := p.checkOwner(ctx, binding.ConflictPolicy); err != nil {
		if !api.IsProblem(err) || request.Old == nil && p.wasSynced() { // a restore doesn't try again, so it is stored with its conflict
			return err
		}
		return p.conflict(err)
	}
	p.warnOfHold(ctx)
	apply := func() error {
		_, err := p.remotes().Apply(ctx, desired.GetName(), desired, metav1.ApplyOptions{FieldManager: api.Name, Force: true, DryRun: dryRun})
		if needsConsent(err) && (!p.ownsRemote() || p.isHeld()) {
			return nil // a restore doesn't try again, so it is stored, and held
		}
		return err
	}
	if !request.DryRun {
		return p.inNamespace(ctx, apply)
	}
	if err = apply(); lacksNamespace(err) {
		return api.Problemf(api.ReasonNotServed, "the workspace has no namespace %s yet, and a dry run creates none", p.remoteKey.Namespace)
	}
	return err
}

func checkDeletionPolicy(request Request) error {
	policy, isSet := request.Object.GetAnnotations()[api.AnnotationDeletionPolicy]
	isOld := request.Old != nil && request.Old.GetAnnotations()[api.AnnotationDeletionPolicy] == policy
	if !isSet || isOld || policy == string(krop.DeletionDelete) || policy == string(krop.DeletionOrphan) {
		return nil
	}
	at := field.NewPath("metadata", "annotations").Key(api.AnnotationDeletionPolicy)
	return apierrors.NewInvalid(request.Object.GroupVersionKind().GroupKind(), request.Object.GetName(),
		field.ErrorList{field.NotSupported(at, policy, []krop.DeletionPolicy{krop.DeletionDelete, krop.DeletionOrphan})})
}

func (p *pass) conflict(why error) error {
	return apierrors.NewConflict(p.Resource.GroupResource(), p.local.GetName(), why)
}

// admitDeletion lets a namespace that is being deleted take all of its instances, whose order the syncer then waits for.
func (p *pass) admitDeletion(ctx context.Context) error {
	if p.local.GetDeletionTimestamp() != nil || asksToKeep(p.local) {
		return nil
	}
	err := p.tryDeletion(ctx)
	if isRejection(err) || apierrors.IsForbidden(err) {
		if ending, _ := p.isEnding(ctx, api.Namespaces, p.local.GetNamespace()); ending { // if that is not known, the rejection stands
			return nil
		}
	}
	return err
}

func (p *pass) tryDeletion(ctx context.Context) error {
	switch {
	case krop.IsProtected(p.local):
		return p.conflict(errors.New(protectedMessage))
	case !p.hasFinalizer():
		return nil
	case p.Workspace == nil:
		return p.Problem
	}
	if err := p.readRemote(ctx); apierrors.IsForbidden(err) {
		return api.Problemf(api.ReasonForbidden, "the instance stays in the workspace, where the agent has no right to it: %v", err)
	} else if err != nil || !p.ownsRemote() || p.isHeld() {
		return err
	}
	if krop.IsProtected(p.remote) && hashOf(p.remote) != hashOf(p.desired()) {
		return nil // the removal of the protection may be on its way
	}
	err := p.remotes().Delete(ctx, p.remoteKey.Name, metav1.DeleteOptions{DryRun: dryRun, Preconditions: metav1.NewUIDPreconditions(string(p.remote.GetUID()))})
	if krop.WaitsForOthers(p.local) && apierrors.HasStatusCause(err, krop.CauseTypeCanWait) {
		return nil // the annotation is on its way
	}
	return err
}
