// Package blueprint turns ResourceGraphDefinitions into served APIs. REST compiles a blueprint, checks it and stores it. Reconciler
// serves, publishes, rolls out and withdraws what is stored, and knows nothing of requests.
//
// Start reading at Update in rest.go, and continue at Reconcile in reconciler.go.
package blueprint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
	"go.opendefense.cloud/krop/pkg/registry/ownkind"
)

var _ rest.StandardStorage = &REST{}

// REST admits and stores ResourceGraphDefinitions. A request then hands the stored blueprint to the Reconciler, while it still holds
// the blueprint's lock, so that its answer has the result.
type REST struct {
	*genericregistry.Store
	Config
	stores     *stores
	reconciler *Reconciler
}

// Records are the stored blueprints, for the controller of blueprints.
func (r *REST) Records() *registry.Records { return r.stores.records }

// write is one create or update.
type write struct {
	*REST
	consent consent.Write
	// asks is the consent that the write lacks, for the answer to a preview.
	asks     []string
	key      v1alpha1.InstanceKey
	dryRun   bool
	unlock   func()
	examined bool      // examine was called
	cancels  bool      // it ends a deletion
	compiled *Compiled // set once all checks have passed; nil if the spec hasn't changed, or the blueprint waits
	// changes are for the answer of a dry run.
	changes *v1alpha1.BlueprintChanges
}

func (r *REST) begin(ctx context.Context, name string, dryRun []string) (*write, error) {
	key, err := registry.KeyIn(ctx, r.Export, name)
	if err != nil {
		return nil, err
	}
	unlock, err := registry.LockForRequest(ctx, ctx, r.Locks, key, "another write of blueprint "+name+" is still being published")
	if err != nil {
		return nil, err
	}
	w := &write{REST: r, key: key, dryRun: dryrun.IsDryRun(dryRun), unlock: sync.OnceFunc(unlock)}
	if registry.AsksForChanges(ctx) && !w.dryRun {
		w.unlock()
		return nil, apierrors.NewBadRequest("krop-changes needs dryRun=All")
	}
	return w, nil
}

// Create implements rest.Creater.
func (r *REST) Create(ctx context.Context, object runtime.Object, validate rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	blueprint := registry.AsObject(object)
	ownkind.EnsureName(blueprint) // the lock needs the name
	w, err := r.begin(ctx, blueprint.GetName(), options.DryRun)
	if err != nil {
		return nil, err
	}
	defer w.unlock()
	mutation := registry.Mutation{Store: r.Store, Mutate: w.mutate}
	stored, err := mutation.Create(footprint.WithBlueprint(ctx, w), blueprint, validate, options)
	if err != nil {
		return nil, w.withAllCauses(ctx, blueprint, err)
	}
	return w.finish(ctx, registry.AsObject(stored))
}

// Update implements rest.Updater: PUT, every kind of PATCH, and the create that a server-side apply may be.
func (r *REST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, forceAllowCreate bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	w, err := r.begin(ctx, name, options.DryRun)
	if err != nil {
		return nil, false, err
	}
	defer w.unlock()
	mutation := registry.Mutation{Store: r.Store, Mutate: w.mutate}
	stored, created, err := mutation.Update(footprint.WithBlueprint(ctx, w), name, info, createValidation, updateValidation, forceAllowCreate, options)
	if err != nil {
		return nil, false, w.withAllCauses(ctx, mutation.Object, err)
	}
	answer, err := w.finish(ctx, registry.AsObject(stored))
	return answer, created, err
}

// mutate compiles the blueprint that is about to be stored, and sets its finalizer and status. old is the stored blueprint; nil for
// a create. If mutate fails, nothing is written.
func (w *write) mutate(ctx context.Context, object, old *unstructured.Unstructured) error {
	w.cancels, w.compiled = false, nil // an earlier attempt of this write may have set them
	if engine.IgnoresEdits(old) {
		return nil
	}
	blueprint, err := decode(object)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	stage := stageOf(blueprint, old)
	if err := w.takeConsents(object, old, blueprint, stage); err != nil {
		return err
	}
	if err := w.checkSize(ctx, stage, object, old); err != nil {
		return err
	}
	if errs := rollout.Validate(blueprint.Spec.Rollout, field.NewPath("spec", "rollout")); len(errs) > 0 {
		return invalid(blueprint.Name, errs)
	}
	if err := w.checkStages(ctx, blueprint, old); err != nil {
		return err
	}
	if err := w.cancelDeletion(ctx, object, old, blueprint); err != nil {
		return err
	}
	checked, err := w.lastChecked(ctx, old)
	if err != nil {
		return err
	}
	if checked != nil && w.cancels {
		stage = kro.Submitted // without the deletion, nothing would show that the edit is unchecked
	}
	// A change of metadata or settings needs no plane, and is how a failing blueprint is paused or deleted. A write that changes
	// nothing in a failing blueprint tries it again, and answers with what is wrong.
	// So does one that consents to a breaking change of the kind that the API follows: no later pass could use that consent.
	triesAgain := releasesEdit(blueprint) || len(w.consent.Added(consent.Breaking)) > 0
	onlySets := stage == kro.Admitted && changesSettings(object, old) && !triesAgain
	if onlySets || (stage == kro.Admitted && isCompiled(blueprint)) {
		return nil
	}
	old = cmp.Or(checked, old)
	if isWaiting(blueprint) {
		old = nil // nothing relies on it, and it has not passed all checks
	}
	w.examined = true
	compiled, err := w.examine(ctx, object, old, blueprint)
	if err != nil {
		return err
	}
	if old != nil {
		if err := w.checkEdit(ctx, old, blueprint, compiled); err != nil {
			return err
		}
	}
	if !slices.Contains(object.GetFinalizers(), v1alpha1.Finalizer) {
		object.SetFinalizers(append(object.GetFinalizers(), v1alpha1.Finalizer))
	}
	if compiled.awaits != nil {
		warning.AddWarning(ctx, "", engine.Truncated(compiled.awaits.Error()))
		setFailed(blueprint, v1alpha1.ConditionCompiled, v1alpha1.ReasonWaitingForKind, compiled.awaits)
		return encodeStatus(object, blueprint)
	}
	w.compiled = compiled
	for _, about := range compiled.Program.AllWarnings() {
		warning.AddWarning(ctx, "", about.Field+": "+about.Message)
	}
	setCompiled(blueprint, compiled.Program, nil)
	return encodeStatus(object, blueprint)
}

// hasSameGraph says whether the blueprint would be compiled as before.
func hasSameGraph(blueprint *v1alpha1.ResourceGraphDefinition, old *unstructured.Unstructured) bool {
	before, err := decode(old)
	return err == nil && engine.SpecHash(before.Spec) == engine.SpecHash(blueprint.Spec) && forbidsIsolation(before) == forbidsIsolation(blueprint)
}

// changesSettings says whether a write with the same graph changes anything else that users set.
func changesSettings(object, old *unstructured.Unstructured) bool {
	return !maps.Equal(object.GetAnnotations(), old.GetAnnotations()) || !maps.Equal(object.GetLabels(), old.GetLabels()) ||
		!slices.Equal(object.GetFinalizers(), old.GetFinalizers()) || !equality.Semantic.DeepEqual(object.Object["spec"], old.Object["spec"])
}

// releasesEdit says whether a graph that is not published yet would be published next. Instances may have changed since it was checked,
// for example during a pause.
func releasesEdit(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Status.ObservedSpecHash != engine.SpecHash(blueprint.Spec) && v1alpha1.PausedBy(blueprint) == "" && !isForced(blueprint)
}

// finish has the stored blueprint published, and returns it with its new status. If that fails, the status says so, the response has a
// warning, and the controller tries again.
func (w *write) finish(ctx context.Context, stored *unstructured.Unstructured) (runtime.Object, error) {
	if why := engine.WhyPaused(stored); why != "" {
		warning.AddWarning(ctx, "", why+engine.LeftAsItIs)
	}
	w.reportDeletion(ctx, stored)
	if w.dryRun {
		return w.withChanges(ctx, stored)
	}
	if engine.IgnoresEdits(stored) {
		return stored, nil
	}
	if w.compiled == nil {
		w.reconciler.Expect(stored) // it may be paused or resumed from now on
		return stored, nil
	}
	blueprint, err := decode(stored)
	if err == nil {
		publishing, cancel := beforeAnswer(ctx)
		defer cancel()
		err = w.reconciler.advance(publishing, blueprint, w.compiled)
	}
	if errors.Is(err, errPaused) {
		return w.current(ctx, stored), nil
	}
	if err != nil {
		warning.AddWarning(ctx, "", fmt.Sprintf("stored, but not published yet; krop will retry: %v", err))
	} else if waiting, of, claims := w.Consumers.Awaited(w.compiled.Program.Export, claimscope.Needs(w.compiled.Program)); waiting > 0 {
		warning.AddWarning(ctx, "", fmt.Sprintf("%d of %d consumers must accept permission claims before their instances get this revision: %s",
			waiting, of, v1alpha1.DescribeClaims(claims)))
	}
	return w.current(ctx, stored), nil
}

// current is the blueprint with the status that it has now.
func (w *write) current(ctx context.Context, stored *unstructured.Unstructured) *unstructured.Unstructured {
	if current, err := w.stores.records.Get(ctx, w.key); err == nil {
		return current
	}
	return stored
}
