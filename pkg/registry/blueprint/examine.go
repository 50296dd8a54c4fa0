package blueprint

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// admissionPatience is how long krop tries to compile a blueprint again before it rejects it, if a kind that the blueprint uses
	// has just changed. Users often apply a CRD and then a blueprint, and API servers need a moment to publish the CRD's schema.
	admissionPatience = 5 * time.Second
	admissionPoll     = 250 * time.Millisecond
)

// stageOf says whether a write submits another graph. old is the stored blueprint; nil for a create.
func stageOf(blueprint *v1alpha1.ResourceGraphDefinition, old *unstructured.Unstructured) kro.Stage {
	if old != nil && hasSameGraph(blueprint, old) {
		return kro.Admitted
	}
	return kro.Submitted
}

// checkSize rejects a blueprint that is too large, and one more than the workspace may have.
func (w *write) checkSize(ctx context.Context, stage kro.Stage, object, old *unstructured.Unstructured) error {
	limits := w.Compiler.Limits
	if stage == kro.Admitted && registry.CheckSize(limits, budget.BlueprintBytes, old) != nil {
		// The limits were lowered. It must still be possible to pause the blueprint, and to delete it by force.
		return registry.Refused(limits.Check(budget.StoredBytes, engine.JSONSize(object.Object)))
	}
	if err := registry.CheckSize(limits, budget.BlueprintBytes, object); err != nil || old != nil {
		return err
	}
	stored, err := w.stores.listIn(ctx, w.key.Cluster) // the catalog lacks those that wait
	if err != nil {
		return registry.Unavailable("the blueprints of the workspace can't be read", err)
	}
	return registry.Refused(limits.Check(budget.Blueprints, len(stored)+1))
}

// examine compiles the blueprint that is about to be stored, and runs all other checks. old is the stored blueprint; nil for a
// create. It doesn't stop at the first error, so that authors learn of all errors at once. A blueprint that may wait passes
// with awaits set.
func (w *write) examine(ctx context.Context, object, old *unstructured.Unstructured, blueprint *v1alpha1.ResourceGraphDefinition) (*Compiled, error) {
	if err := w.checkFirstHost(ctx, blueprint); err != nil {
		return nil, err
	}
	compiled, rejected := w.compile(ctx, stageOf(blueprint, old), blueprint)
	if compiled == nil {
		return nil, rejected
	}
	program, at := compiled.Program, placesIn(blueprint)
	found := []error{rejected}
	if rejected != nil {
		found = append(found, w.checkCompatible(ctx, old, object, blueprint, w.writtenFields(blueprint)), w.checkCycle(program, at))
	} else {
		found = append(found, w.checkCompatible(ctx, old, object, blueprint, fieldsOf(program.CRD)), w.checkCycle(program, at), w.checkPublishing(ctx, program),
			w.checkRoundTrips(ctx, old, blueprint, program), checkDefaultInstance(ctx, program), w.checkFaults(ctx, old, blueprint, program))
		w.warnOfSetup(ctx, program)
		warnOfReleases(ctx, w.Rights, program, at)
	}
	found = append(found, w.checkHosts(ctx, old, program, at), w.checkFunctions(ctx, blueprint), CheckRights(ctx, w.Rights, program, at))
	if compiled.awaits != nil && old == nil {
		if found[0] = nil; !v1alpha1.WaitsForOthers(blueprint) {
			found[0] = withWaitHint(blueprint.Name, rejected)
		}
	}
	return compiled, joinRejections(blueprint.Name, found)
}

// compile compiles a blueprint that somebody applies.
func (w *write) compile(ctx context.Context, stage kro.Stage, blueprint *v1alpha1.ResourceGraphDefinition) (*Compiled, error) {
	for {
		compiled, err := w.Compiler.compileAt(ctx, stage, w.key.Cluster, blueprint)
		if err == nil || compiled == nil || compiled.awaits != nil && isWaiting(blueprint) && v1alpha1.WaitsForOthers(blueprint) {
			return compiled, err
		}
		if ago, recently := w.Changes.Changed(w.key.Cluster, compiled.Program.Kinds); !recently || ago > admissionPatience {
			return compiled, err
		}
		select {
		case <-ctx.Done():
			return compiled, err
		case <-time.After(admissionPoll):
		}
	}
}

// checkCycle rejects a blueprint whose instances would contain instances of the same blueprint. The error names the resource that
// causes this.
func (w *write) checkCycle(program *engine.Program, at func(v1alpha1.NodeID) *field.Path) error {
	var cycle *registry.CycleError
	if !errors.As(w.Catalog.Cycle(program), &cycle) {
		return nil
	}
	return invalid(program.Blueprint, field.ErrorList{field.Forbidden(at(cycle.Node), cycle.Error())})
}

// checkPublishing rejects a program that can't be published: its export is another blueprint's, or krop's user lacks rights for it.
func (w *write) checkPublishing(ctx context.Context, program *engine.Program) error {
	if err := w.stores.checkExportIsFree(program); err != nil {
		return err
	}
	return w.Publisher.Check(ctx, program)
}

// checkExportIsFree rejects another blueprint's export, and a new one for a kind that the workspace serves under another plural. Nobody
// could bind both.
func (s *stores) checkExportIsFree(program *engine.Program) error {
	if owner, known := s.Catalog.OwnerOf(program.Export); known && owner != program.Blueprint {
		return ownedBy(owner, program)
	}
	exports := s.Catalog.ExportsIn(program.Export.Cluster)
	if _, exists := exports[program.Export]; exists {
		return nil
	}
	group, kind := program.CRD.Spec.Group, program.CRD.Spec.Names.Kind
	for export, owner := range exports {
		other, served := s.Catalog.Lookup(export)
		if !served || other.Program == nil || owner == program.Blueprint {
			continue
		}
		if spec := other.Program.CRD.Spec; spec.Group == group && spec.Names.Kind == kind {
			return invalid(program.Blueprint, field.ErrorList{field.Invalid(field.NewPath("spec", "schema", "kind"), kind,
				fmt.Sprintf("blueprint %q publishes this kind as %s", owner, export.Name))})
		}
	}
	return nil
}

// withAllCauses runs the later checks too if a blueprint was rejected by its schema, and adds their errors, so that authors learn
// of all errors at once.
func (w *write) withAllCauses(ctx context.Context, object *unstructured.Unstructured, rejection error) error {
	if w.examined || object == nil || !apierrors.IsInvalid(rejection) {
		return rejection
	}
	blueprint, err := decode(object)
	if err != nil || blueprint.Spec.Schema == nil {
		return rejection
	}
	_, err = w.examine(ctx, object, nil, blueprint)
	return joinRejections(blueprint.Name, []error{rejection, err})
}

// joinRejections joins the errors of all checks; nil if there are none. If the blueprint itself is invalid, the result is Invalid
// and has the causes of all rejections, without checks that could not be completed. Otherwise it is the first error.
func joinRejections(name string, found []error) error {
	found = slices.DeleteFunc(found, func(err error) bool { return err == nil })
	if len(found) == 0 {
		return nil
	}
	if len(found) == 1 || !slices.ContainsFunc(found, apierrors.IsInvalid) {
		return found[0]
	}
	var causes []metav1.StatusCause
	for _, err := range found {
		if isRejection(err) {
			causes = withMore(causes, causesOf(err))
		}
	}
	return invalidBy(name, causes)
}

// withMore adds causes, except for fields that have one already: a second one is the same, or follows from it.
func withMore(causes, more []metav1.StatusCause) []metav1.StatusCause {
	named := slices.Clone(causes)
	for _, cause := range more {
		if cause.Field == "" || !slices.ContainsFunc(named, func(other metav1.StatusCause) bool { return other.Field == cause.Field }) {
			causes = append(causes, cause)
		}
	}
	return causes
}

func invalid(name string, errs field.ErrorList) *apierrors.StatusError {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("ResourceGraphDefinition").GroupKind(), name, errs)
}

func invalidBy(name string, causes []metav1.StatusCause) error {
	messages := make([]string, 0, len(causes))
	for _, cause := range causes {
		messages = append(messages, strings.TrimPrefix(cause.Field+": "+cause.Message, ": "))
	}
	rejection := invalid(name, nil)
	rejection.ErrStatus.Message += fmt.Sprintf(": [%s]", strings.Join(messages, ", "))
	rejection.ErrStatus.Details.Causes = causes
	return rejection
}

// causesOf are the causes of a Status; without any, the Status itself is the only one.
func causesOf(err error) []metav1.StatusCause {
	var known apierrors.APIStatus
	if !errors.As(err, &known) {
		return []metav1.StatusCause{{Message: err.Error()}}
	}
	status := known.Status()
	if status.Details == nil || len(status.Details.Causes) == 0 {
		return []metav1.StatusCause{{Type: metav1.CauseType(status.Reason), Message: status.Message}}
	}
	return slices.Compact(slices.Clone(status.Details.Causes))
}

// isRejection says whether the request is wrong. Otherwise a check could not be completed.
func isRejection(err error) bool {
	var known apierrors.APIStatus
	if !errors.As(err, &known) {
		return false
	}
	code := known.Status().Code
	return code >= http.StatusBadRequest && code < http.StatusInternalServerError && code != http.StatusTooManyRequests
}
