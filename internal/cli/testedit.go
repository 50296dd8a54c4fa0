package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/cli/testcase"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// editCheck creates a case's instance with the earlier blueprint, and then plans it with the edited one, as the server does.
type editCheck struct {
	*caseRun
	edited *engine.Program
	risks  map[v1alpha1.NodeID]engine.Risk

	// These describe the instance before the edit. patches are what the case gives for its children.
	before    *simulation
	inventory v1alpha1.Composition
	patches   map[v1alpha1.ObjectKey]testcase.Fields
}

// checkEdit fails if the edit deletes data.
func (c *caseRun) checkEdit(ctx context.Context) error {
	if c.earlier == nil {
		return nil
	}
	if was, is := c.earlier.name(), c.current.name(); was != is {
		return fmt.Errorf("earlierBlueprint is named %q, and the blueprint %q: an edit cannot change the name", was, is)
	}
	before := deletion.IsolatedBlueprint{Program: c.earlier.program, Hosts: c.earlier.typed.Spec.Hosts}
	after := deletion.IsolatedBlueprint{Program: c.current.program, Hosts: c.current.typed.Spec.Hosts}
	if err := deletion.CheckIsolation(before, after); err != nil {
		return err
	}
	edited := *c.current.program
	edited.FirstIDs = c.earlier.program.FirstIDs.With(c.current.typed.Spec.Resources)
	e := &editCheck{caseRun: c, edited: &edited, patches: map[v1alpha1.ObjectKey]testcase.Fields{}, risks: engine.Risks(
		engine.Edition{Program: c.earlier.program, Resources: engine.Defaulted(c.earlier.typed.Spec).Resources},
		engine.Edition{Program: &edited, Resources: engine.Defaulted(c.current.typed.Spec).Resources},
	)}
	if err := e.create(ctx); err != nil {
		return fmt.Errorf("with the earlier blueprint: %w", err)
	}
	plan, err := e.update(ctx)
	if err != nil {
		return fmt.Errorf("after the edit: %w", err)
	}
	return e.losses(plan)
}

func (e *editCheck) create(ctx context.Context) error {
	instance, errs := e.earlier.prepare(e.instance.Object)
	if len(errs) > 0 {
		return errs.ToAggregate()
	}
	e.before = e.simulation(e.earlier.program, instance)
	e.before.patch = func(node *engine.NodePlan, index int) testcase.Fields {
		patch := e.patch(e.edited.CurrentID(node.ID), node, index)
		if !node.External {
			e.patches[node.Children[index].Key] = patch
		}
		return patch
	}
	r, problems := e.instance.simulate(ctx, e.before)
	if errorsIn(problems) != nil {
		return errors.New(errorLines(problems, problem.text))
	}
	e.inventory = v1alpha1.Composition{Host: r.plan.Host, Resources: engine.Rows(r.plan, nil)}
	for i, row := range e.inventory.Resources {
		if row.Name != "" {
			e.inventory.Resources[i].UID = standInUID(row.Key())
		} else if row.State == v1alpha1.StatePending && e.risks[v1alpha1.NodeID(row.ID)] != engine.RiskNone {
			return fmt.Errorf("resource %q may hold data, but cannot be checked: it waits for %s. Give that in statuses or objects", row.ID, row.WaitingFor)
		}
	}
	instance.Object["status"] = r.status
	return engine.SetComposition(instance, e.inventory)
}

// update gives new children no status: the server only has their dry runs when it decides.
func (e *editCheck) update(ctx context.Context) (*engine.Plan, error) {
	instance, err := e.current.kind.Adopt(e.before.instance)
	if err != nil {
		return nil, err
	}
	after := e.simulation(e.edited, instance)
	after.observed = maps.Clone(e.before.observed)
	after.patch = func(node *engine.NodePlan, index int) testcase.Fields {
		if node.External {
			return e.patch(node.ID, node, index)
		}
		return e.patches[node.Children[index].Key]
	}
	r, problems := e.instance.simulate(ctx, after)
	if errorsIn(problems) != nil {
		return nil, errors.New(errorLines(problems, problem.text))
	}
	return r.plan, nil
}

func (e *editCheck) losses(plan *engine.Plan) error {
	var errs []error
	lost := sets.New[string]()
	for _, row := range e.inventory.Resources {
		loss := e.lossOf(plan, row)
		if loss == "" {
			continue
		}
		if e.consents(row.ID) {
			e.result.Notes = append(e.result.Notes, loss+": the blueprint's annotation allows it")
		} else {
			errs = append(errs, errors.New(loss))
			lost.Insert(row.ID)
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%w\nkeep the resource's id, name, target and includeWhen, or accept the loss by adding the annotation %s: %s",
		errors.Join(errs...), v1alpha1.AnnotationAllowDataLoss, strings.Join(sets.List(lost), ","))
}

// consents takes any value that the edit adds. Which one is tied to the change depends on the server's revision.
func (e *editCheck) consents(id string) bool {
	edit := consent.Write{Before: e.earlier.typed.Annotations, After: e.current.typed.Annotations}
	return slices.ContainsFunc(edit.Added(consent.DataLoss), func(value string) bool { return consent.Word(value) == id })
}

// lossOf is empty if the instance keeps the data of a child.
func (e *editCheck) lossOf(plan *engine.Plan, row v1alpha1.ComposedResource) string {
	risk := e.risks[v1alpha1.NodeID(row.ID)]
	if risk != engine.RiskNone && plan.RepeatsRun(row) != engine.RepeatsNot {
		return fmt.Sprintf("resource %q: the edit runs %s %q again, which may overwrite data", row.ID, row.Kind, row.Name)
	}
	if risk == engine.RiskNone || len(engine.DataOf([]v1alpha1.ComposedResource{row}, e.earlier.program, e.edited)) == 0 {
		return ""
	}
	holds := "holds data"
	if row.HoldsData == v1alpha1.DataAssumed {
		holds = "has no holdsData and may hold data"
	}
	if rename := nameguard.RenameIn(e.edited, plan, row.Key(), e.before.observed[row.Key()]); rename != nil {
		return fmt.Sprintf("resource %q: the edit changes %s", row.ID, rename)
	}
	if deletion.EditKeeps(e.edited, plan, row, risk) {
		return ""
	}
	verb := "delete"
	if row.DeletionPolicy.Keeps() {
		verb = "release"
	}
	if plan.DemandFor(deletion.RowInEdit(e.edited, row)) == fate.Undecided {
		verb = "may " + verb
	} else {
		verb += "s"
	}
	return fmt.Sprintf("resource %q: the edit %s %s %q, which %s", row.ID, verb, row.Kind, row.Name, holds)
}
