package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// maxRounds bounds how often an export is emptied while consumers keep creating instances.
const maxRounds = 5

var errStillThere = errors.New("kcp has not finished deleting it")

// move carries out the plan. Consumers notice nothing until krop has accepted all blueprints in a dry run.
func (m *migration) move(ctx context.Context) error {
	var dryRuns []step
	for _, a := range m.saved.APIs {
		if !a.Begun {
			dryRuns = append(dryRuns, a.step("dry-run", m.dryRun)...)
		}
	}
	err := m.runPhases(ctx,
		[]step{{"check that krop-controller is stopped", m.releaseBlueprints}},
		[]step{{"remove krop-controller's blueprint kind", m.removeKind}},
		[]step{{"prepare the workspace", func(ctx context.Context) error { return kcp.Prepare(ctx, m.SetupConfig) }}},
		dryRuns)
	for _, a := range m.saved.APIs {
		if err == nil && !a.Moved {
			err = m.moveAPI(ctx, a)
			a.Moved = err == nil
		}
	}
	return err
}

func (m *migration) moveAPI(ctx context.Context, a *api) error {
	stored, err := m.isStoredByKcp(ctx, a)
	if err == nil && stored {
		err = m.takeOver(ctx, a)
	}
	if err != nil {
		return err
	}
	return m.runPhases(ctx,
		a.steps("create", a.pending(), m.createInstance),
		a.step("restore the field managers of", m.restoreBlueprintManagers))
}

// takeOver empties the export, and lets krop serve it.
func (m *migration) takeOver(ctx context.Context, a *api) error {
	if _, err := m.readInstances(ctx, a); err != nil {
		return err
	}
	a.Begun = true
	left, first := a.Instances, m.recordRemovals(a)
	for round := 1; ; round++ {
		if err := m.save(); err != nil {
			return err
		}
		err := m.runPhases(ctx, first,
			a.steps("hand over the children of", left, m.whileBound(m.handOver)),
			a.steps("remove", left, m.whileBound(m.removeInstance)))
		if err != nil {
			return err
		}
		if left, err = m.publishIfEmpty(ctx, a); len(left) == 0 || round == maxRounds {
			return err
		}
		for _, i := range left {
			m.say("Warning: %s was created during the migration. It is moved too.", i)
		}
		first = nil
	}
}

// publishIfEmpty fails at once if instances are in the way, and returns them.
func (m *migration) publishIfEmpty(ctx context.Context, a *api) (left []*instance, err error) {
	err = m.runPhases(ctx, a.step("publish", func(ctx context.Context, a *api) (unread error) {
		failure := m.publish(ctx, a)
		if failure == nil {
			return nil
		}
		if left, unread = m.readInstances(ctx, a); len(left) > 0 {
			return finalError{fmt.Errorf("%s was created meanwhile: ask that consumer to suspend what creates it", left[0])}
		}
		return errors.Join(failure, unread)
	}))
	return left, err
}

func (m *migration) isStoredByKcp(ctx context.Context, a *api) (bool, error) {
	export, err := m.provider.Resource(exports).Get(ctx, a.Export.GetName(), metav1.GetOptions{})
	return err == nil && kcp.StoresInstances(export), err
}

func (m *migration) removeKind(ctx context.Context) error {
	definition, err := m.kcp.OtherBlueprintKind(ctx, m.cluster)
	if err != nil || definition == nil {
		return err
	}
	resource, _ := meta.UnsafeGuessKindToResource(definition.GroupVersionKind())
	return cmp.Or(remove(ctx, m.provider.Resource(resource), definition.GetName(), withUID(m.saved.Definition)), errStillThere)
}

// dryRun lets krop check a blueprint against its own rights, host and limits. It uses another group, since the export is not free yet.
func (m *migration) dryRun(ctx context.Context, a *api) error {
	object := creatable(a.Blueprint)
	if err := unstructured.SetNestedField(object.Object, "dry-run."+a.Resource.Group, "spec", "schema", "group"); err != nil {
		return err
	}
	_, err := m.provider.Resource(blueprints).Create(ctx, object, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldValidation: metav1.FieldValidationStrict})
	if apierrors.HasStatusCause(err, metav1.CauseTypeForbidden) {
		return finalError{err}
	}
	return err
}

// recordRemovals come first: krop-controller deletes the children of a record that is not renewed.
func (m *migration) recordRemovals(a *api) (steps []step) {
	for _, record := range a.Records {
		steps = append(steps, step{"remove the liveness record " + record.GetName(), func(ctx context.Context) error {
			return remove(ctx, m.provider.Resource(configMaps).Namespace(record.GetNamespace()), record.GetName(), withUID(record))
		}})
	}
	return steps
}

// publish keeps the export, so that its identity and its bindings stay. krop checks for itself that no instance is left.
func (m *migration) publish(ctx context.Context, a *api) error {
	label := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%q}}}`, v1alpha1.LabelBlueprint, engine.BlueprintLabel(a.Blueprint.GetName()))
	if _, err := m.provider.Resource(exports).Patch(ctx, a.Export.GetName(), types.MergePatchType, label, metav1.PatchOptions{FieldManager: fieldManager}); err != nil {
		return err
	}
	objects := m.provider.Resource(blueprints)
	if _, err := objects.Create(ctx, creatable(a.Blueprint), metav1.CreateOptions{FieldManager: fieldManager}); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	if stored, err := m.isStoredByKcp(ctx, a); err != nil || !stored {
		return err
	}
	return errors.New("krop has not published it: see its conditions")
}

func (m *migration) restoreBlueprintManagers(ctx context.Context, a *api) error {
	return restoreManagers(ctx, m.provider.Resource(blueprints), a.Blueprint)
}
