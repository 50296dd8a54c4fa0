package blueprint

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// kubectl sends one blueprint after the other, so krop can't tell a mistyped kind from that of the next file. It rejects both, unless
// a new blueprint has v1alpha1.AnnotationWaitForOthers. Then it is stored, and published once it compiles.
//
// Only kinds on the consumers' plane are awaited: they need no rights of the author, whom only the request knows. An edit of a published
// blueprint never waits, since what it does to instances has to be checked before it is stored.

// isWaiting says whether a blueprint has never compiled. It has no revision, export or instance.
func isWaiting(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Status.ExportedAPI == ""
}

// lacksOnlySiblings says whether each error is about an unknown kind that a sibling may yet publish.
func lacksOnlySiblings(blueprint *v1alpha1.ResourceGraphDefinition, kinds *usedKinds, errs field.ErrorList) bool {
	used := engine.KindsUsedBy(blueprint)
	return !slices.ContainsFunc(errs, func(err *field.Error) bool {
		gvk, isKind := used[err.Field]
		return !isKind || !isNotServed(kinds.known[kindKey{v1alpha1.TargetConsumer, gvk}].err)
	})
}

// withWaitHint adds the hint to the last cause of a rejection: of a 422, kubectl only prints the causes.
func withWaitHint(name string, rejection error) error {
	causes := causesOf(rejection)
	causes[len(causes)-1].Message += v1alpha1.WaitForOthersHint
	return invalidBy(name, causes)
}

// awaited says what a blueprint waits for.
func awaited(errs field.ErrorList) error {
	details := make([]string, 0, len(errs))
	for _, err := range errs {
		details = append(details, err.Detail)
	}
	return errors.New("the blueprint waits for a kind: " + strings.Join(details, "; "))
}

// endWaiting compiles a waiting blueprint, with the checks that its request could not make. It stores the status that the request would
// have stored, so that the export is known before it is published.
func (r *Reconciler) endWaiting(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) (*Compiled, error) {
	compiled, err := r.Compiler.compileAt(ctx, kro.Submitted, logicalcluster.From(blueprint), blueprint)
	if err == nil {
		err = cmp.Or(r.checkExportIsFree(compiled.Program), checkDefaultInstance(ctx, compiled.Program), rejectFaults(compiled.Program, nil))
		if errs, _ := kind.CheckRoundTrips(ctx, blueprint.Spec.Schema, compiled.Program, nil); len(errs) > 0 {
			err = invalid(blueprint.Name, errs)
		}
	}
	switch {
	case compiled != nil && compiled.awaits != nil:
		return nil, errors.Join(err, r.fail(ctx, blueprint, v1alpha1.ReasonWaitingForKind, compiled.awaits))
	case apierrors.IsInvalid(err), apierrors.IsConflict(err):
		return nil, r.fail(ctx, blueprint, v1alpha1.ReasonCompileFailed, err)
	case err != nil:
		return nil, err
	}
	setCompiled(blueprint, compiled.Program, nil)
	return compiled, r.updateStatus(ctx, blueprint)
}
