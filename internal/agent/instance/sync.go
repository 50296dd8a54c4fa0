package instance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Memory is what one pass over an instance leaves for the next.
type Memory struct {
	// Escaped is an earlier object of this name whose remote instance is yet to be deleted.
	Escaped *unstructured.Unstructured
	// applied is the resourceVersion of the remote instance when it was last known to be as desired. It spares writes if a provider's
	// mutating rule changes what the agent sends.
	applied string
	// counter is that of the last state that is known to have arrived.
	counter int64
	// noted identifies the remote instance and its state when noteRemote last wrote.
	noted string
	// failures counts the passes in a row that have failed for no known reason.
	failures int
}

// quietFailures is how many such passes leave the status alone, so that one lost request doesn't end Ready.
const quietFailures = 2

// Outcome is how a pass has ended.
type Outcome struct {
	// Gone says that the local instance doesn't exist any more.
	Gone bool
	// Problem is why the instance isn't synced.
	Problem api.Problem
	// Outdated says that an object has changed during the pass, which is to be repeated at once.
	Outdated bool
}

// pass is one call about one instance.
type pass struct {
	*Kind
	observe   Observer
	remoteKey Key
	// local and remote are the newest that were read or written. remote is nil if it is absent, or was not read.
	local, remote *unstructured.Unstructured
	// isCurrent says that the remote instance has the local one's spec.
	isCurrent bool
	// knownCounter is Memory.counter.
	knownCounter int64
}

func (k *Kind) newPass(local *unstructured.Unstructured, observe Observer) *pass {
	key := Key{Namespace: local.GetNamespace(), Name: local.GetName()}
	return &pass{Kind: k, observe: observe, local: local, remoteKey: k.Mapper.ToWorkspace(k.Resource.GroupResource(), key)}
}

func (p *pass) locals() dynamic.ResourceInterface {
	return p.Objects.Resource(p.Resource).Namespace(p.local.GetNamespace())
}

func (p *pass) remotes() dynamic.ResourceInterface {
	return p.Workspace.Resource(p.RemoteResource()).Namespace(p.remoteKey.Namespace)
}

// Sync makes one pass over an instance. Calls for the same instance must not overlap.
func (k *Kind) Sync(ctx context.Context, key Key, memory *Memory, observe Observer) Outcome {
	unfinished := k.finalizeEscaped(ctx, memory)
	local, err := k.Objects.Resource(k.Resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) && unfinished != nil {
		return Outcome{Problem: problemOf(unfinished)}
	}
	if err != nil {
		return Outcome{Gone: apierrors.IsNotFound(err), Problem: problemOf(err)}
	}
	observe(InCluster, local)
	p := k.newPass(local, observe)
	p.knownCounter = memory.counter
	if local.GetDeletionTimestamp() == nil {
		err = p.sync(ctx, memory)
	} else if !p.hasFinalizer() {
		return Outcome{}
	} else if err = p.finalize(ctx); err == nil && !p.hasFinalizer() {
		return Outcome{}
	}
	if isOutdated(err) || ctx.Err() != nil {
		return Outcome{Outdated: true}
	}
	problem := problemOf(err)
	if problem.Reason != api.ReasonSyncFailed || api.IsProblem(err) {
		memory.failures = 0
	} else if memory.failures++; memory.failures <= quietFailures {
		return Outcome{Problem: problem}
	}
	if err := p.report(ctx, problem); err != nil {
		return Outcome{Problem: problemOf(err), Outdated: isOutdated(err)}
	}
	return Outcome{Problem: problem}
}

// sync sends a living instance up, and fetches its Secrets and ConfigMaps. The status is written after it.
func (p *pass) sync(ctx context.Context, memory *Memory) error {
	binding, err := p.bindingFor(p.local.GetNamespace())
	if err != nil {
		return err
	}
	if err := p.readRemote(ctx); err != nil {
		return err
	}
	if err := p.checkOwner(ctx, binding.ConflictPolicy); err != nil {
		return err
	}
	err = p.send(ctx, binding, memory)
	if !p.ownsRemote() || p.remote.GetDeletionTimestamp() != nil {
		return err
	}
	if err == nil {
		err = p.noteRemote(ctx, memory)
	}
	// Credentials also arrive while the newest spec is rejected or held.
	if copyErr := p.copyDown(ctx); err == nil {
		return copyErr
	}
	return err
}

func (p *pass) send(ctx context.Context, binding *api.BindingSpec, memory *Memory) error {
	if err := p.checkHold(ctx); err != nil {
		return err
	}
	if p.remote != nil && (!p.ownsRemote() || p.isOlder()) {
		if err := p.eachRelated(ctx, binding, p.markLost); err != nil {
			return err
		}
	}
	// The finalizer comes first, so that no crash leaves a remote instance that nobody would delete.
	if err := p.announce(ctx); err != nil {
		return err
	}
	if err := p.eachRelated(ctx, binding, p.copyUp); err != nil {
		return err
	}
	return p.push(ctx, memory)
}

// readRemote takes only a NotFound that names the instance as its absence. kcp answers with another one if the API isn't bound.
func (p *pass) readRemote(ctx context.Context) error {
	remote, err := p.remotes().Get(ctx, p.remoteKey.Name, metav1.GetOptions{})
	if plane.IsGone(err) {
		p.remote = nil
		return nil
	}
	return p.gotRemote(remote, err)
}

func (p *pass) gotRemote(remote *unstructured.Unstructured, err error) error {
	if err == nil {
		p.remote = remote
		p.observe(InWorkspace, remote)
	}
	return err
}

func (p *pass) gotLocal(local *unstructured.Unstructured, err error) error {
	if err == nil {
		p.local = local
		p.observe(InCluster, local)
	}
	return err
}

// push applies the instance in the workspace, unless it is there already.
func (p *pass) push(ctx context.Context, memory *Memory) error {
	if err := p.checkConverted(); err != nil {
		return err
	}
	desired, last := p.desired(), p.lastReceipt()
	wasLost := p.remote == nil && (hasHadChildren(p.local) || p.local.GetAnnotations()[api.AnnotationInstance] != "")
	fields, exclusive, err := p.fieldsToTake(desired)
	if err != nil {
		return err
	}
	next := receipt{
		stamp: p.nextStamp(), Spec: Hash(desired.Object["spec"]), Orphan: asksToKeep(p.local), Exclusive: exclusive, Recreated: wasLost || p.isRecreated(),
	}
	if err := p.take(ctx, fields); err != nil {
		return err
	}
	p.isCurrent = p.remote != nil && hashOf(p.remote) == hashOf(desired) &&
		(p.remote.GetResourceVersion() == memory.applied || covers(p.remote.Object, desired.Object))
	if !p.isCurrent || next != last {
		krop.Annotate(desired, api.AnnotationSent, next.encoded())
		err := p.apply(ctx, desired)
		if p.isCurrent && last.Counter == 0 && (isRejection(err) || apierrors.IsForbidden(err)) {
			return nil // what an earlier release has sent stays ready, even if today's rules reject it
		} else if err != nil {
			return err
		}
	}
	if wasLost {
		p.Events.Event(p.local, corev1.EventTypeWarning, string(api.ReasonRecreated),
			"the instance was missing in the workspace, so the agent has created it again. Its data may be gone")
	}
	p.isCurrent, memory.applied, memory.counter = true, p.remote.GetResourceVersion(), next.Counter
	return p.endConsent(ctx)
}

// endConsent removes a consent for one write, now that this write has arrived. The cluster would store it, and the next edit would have it too.
func (p *pass) endConsent(ctx context.Context) error {
	if _, has := p.local.GetAnnotations()[consent.DataLoss.OnceKey]; !has {
		return nil
	}
	return p.gotLocal(patch(ctx, p.locals(), p.local, metadataPatch{Annotations: map[string]*string{consent.DataLoss.OnceKey: nil}, manager: counterManager}))
}

func hasHadChildren(local *unstructured.Unstructured) bool {
	composition, _ := engine.CompositionOf(local) // empty if it can't be read
	return len(composition.Resources) > 0
}

// noVersion is a resourceVersion that no instance has. An apply with it creates an absent instance, and conflicts with an existing one.
const noVersion = "1"

// apply is forced, and only succeeds if the remote instance still is the one whose owner was checked.
func (p *pass) apply(ctx context.Context, desired *unstructured.Unstructured) error {
	if err := p.markOrigin(ctx, desired); err != nil {
		return err
	}
	desired.SetResourceVersion(noVersion)
	if p.remote != nil {
		desired.SetResourceVersion(p.remote.GetResourceVersion())
		desired.SetUID(p.remote.GetUID())
		if last := p.remote.GetAnnotations()[api.AnnotationSent]; last != "" && desired.GetAnnotations()[api.AnnotationSent] == "" {
			krop.Annotate(desired, api.AnnotationSent, last)
		}
	}
	return p.inNamespace(ctx, func() error {
		return p.gotRemote(p.remotes().Apply(ctx, desired.GetName(), desired, metav1.ApplyOptions{FieldManager: api.Name, Force: true}))
	})
}

// inNamespace repeats a write to the workspace after creating the namespace, if that is what it lacks. Nothing deletes the namespace.
func (p *pass) inNamespace(ctx context.Context, write func() error) error {
	if err := write(); !lacksNamespace(err) {
		return err
	}
	namespace := &unstructured.Unstructured{}
	namespace.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	namespace.SetName(p.remoteKey.Namespace)
	_, err := p.Workspace.Resource(api.Namespaces).Create(ctx, namespace, metav1.CreateOptions{FieldManager: api.Name})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return write()
}

func lacksNamespace(err error) bool {
	var answer apierrors.APIStatus
	return apierrors.IsNotFound(err) && errors.As(err, &answer) && answer.Status().Details != nil && answer.Status().Details.Kind == api.Namespaces.Resource
}

func (p *pass) hasFinalizer() bool { return slices.Contains(p.local.GetFinalizers(), api.Finalizer) }

func (p *pass) removeFinalizer(ctx context.Context) error {
	if !p.hasFinalizer() {
		return nil
	}
	finalizers := slices.DeleteFunc(p.local.GetFinalizers(), func(finalizer string) bool { return finalizer == api.Finalizer })
	return p.gotLocal(patch(ctx, p.locals(), p.local, metadataPatch{Finalizers: &finalizers}))
}

// metadataPatch is a merge patch. A nil annotation is removed.
type metadataPatch struct {
	ResourceVersion string                      `json:"resourceVersion"`
	Finalizers      *[]string                   `json:"finalizers,omitempty"`
	Annotations     map[string]*string          `json:"annotations,omitempty"`
	ManagedFields   []metav1.ManagedFieldsEntry `json:"managedFields,omitempty"`
	// manager is api.Name if it is empty.
	manager string
}

// patch fails with a conflict if the object has changed since it was read.
func patch(ctx context.Context, in dynamic.ResourceInterface, object *unstructured.Unstructured, change metadataPatch) (*unstructured.Unstructured, error) {
	change.ResourceVersion = object.GetResourceVersion()
	body, err := json.Marshal(map[string]metadataPatch{"metadata": change})
	if err != nil {
		return nil, err
	}
	return in.Patch(ctx, object.GetName(), types.MergePatchType, body, metav1.PatchOptions{FieldManager: cmp.Or(change.manager, api.Name)})
}

// isOutdated tells a failed precondition from krop's own conflicts, such as a child that exists. Only the message does.
func isOutdated(err error) bool {
	return apierrors.IsConflict(err) && (strings.Contains(err.Error(), "the object has been modified") || strings.Contains(err.Error(), "Precondition failed"))
}

// isRejection says whether an API server has understood a request, and will answer it in the same way until somebody changes something.
func isRejection(err error) bool {
	return apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsRequestEntityTooLargeError(err) ||
		apierrors.IsAlreadyExists(err) || apierrors.IsConflict(err) && !isOutdated(err)
}

func needsConsent(err error) bool { return apierrors.HasStatusCause(err, krop.CauseTypeNeedsConsent) }

func problemOf(err error) api.Problem {
	switch {
	case needsConsent(err):
		return api.ProblemOf(err, api.ReasonRejected)
	case apierrors.IsForbidden(err):
		return api.ProblemOf(err, api.ReasonForbidden)
	case isRejection(err):
		return api.ProblemOf(err, api.ReasonRejected)
	default:
		return api.ProblemOf(err, api.ReasonSyncFailed)
	}
}
