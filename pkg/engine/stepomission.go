package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// stepOmission decides whether a step that does not run is skipped, which lets the data go, or has failed, which keeps it.
type stepOmission struct {
	planned stepPlanner
	step    *NodePlan
	inputs  []v1alpha1.NodeID
}

// isByPolicy says whether policies skip the step. An input that is left out has no child that a policy could keep. That must not make a
// cleanup of a backup, whose other input may be the kept volume that it writes to.
func (o stepOmission) isByPolicy() bool {
	if !fate.SkipsStep(o.planned.rowsOf(o.inputs...), o.planned.rows) {
		return false
	}
	if !slices.ContainsFunc(o.resources(), fate.StepResource.IsAtStake) {
		return true
	}
	return !slices.ContainsFunc(o.lacking(), func(input *NodePlan) bool {
		isOptionalData := slices.Contains(o.step.Dispensable, input.ID) && o.resource(input).Data == fate.CertainStepData
		return !input.External && !input.DeletionPolicy.Keeps() && !isOptionalData
	})
}

// judge follows the visit of the step. It ends the wait for an input, since nothing creates one any more, and for an optional object.
func (o stepOmission) judge() {
	step := o.step
	missing := o.missing()
	isEmpty := step.Outcome == Desired && len(step.Children) == 0
	isLeftOut := step.Outcome == Ignored || missing != nil || o.planned.result.lacksOptional(step)
	if !isLeftOut && !isEmpty {
		return
	}
	var failure error
	switch {
	case o.isRequested():
	case missing != nil && o.readsSomethingToSave(), fate.OmissionFails(o.resources()):
		failure = o.explain()
	}
	if isLeftOut {
		step.Outcome, step.Waiting = Ignored, nil
		if orphan := o.orphanedInput(); orphan != "" {
			failure = fmt.Errorf("it cannot read resource %q, whose child is an orphan", orphan)
		}
	}
	if failure != nil {
		step.Ready = false
		step.decide(failure)
	}
}

// isRequested says whether the step's own includeWhen or forEach leaves it out.
func (o stepOmission) isRequested() bool {
	return o.planned.evaluation.ExcludesItself(o.step.ID)
}

// lacking are the inputs that are left out or do not exist, in the program's order.
func (o stepOmission) lacking() (inputs []*NodePlan) {
	for i := range o.planned.nodes {
		node := &o.planned.nodes[i]
		isAbsent := node.Outcome == Pending && !node.External
		isLacking := node.Outcome == Ignored || isAbsent || o.planned.result.lacksOptional(node)
		if isLacking && slices.Contains(o.inputs, node.ID) {
			inputs = append(inputs, node)
		}
	}
	return inputs
}

// missing is a child that the step waits for in vain; nil if there is none.
func (o stepOmission) missing() *NodePlan {
	if o.step.Outcome != Pending {
		return nil
	}
	for _, input := range o.lacking() {
		if input.Outcome == Pending && !input.External {
			return input
		}
	}
	return nil
}

// explain names an input that the step can't do without, or else an optional one that its includeWhen or forEach may have read.
func (o stepOmission) explain() error {
	lacking := o.lacking()
	if len(lacking) == 0 {
		return errors.New("it is left out with a resource that it reads")
	}
	required := slices.IndexFunc(lacking, func(input *NodePlan) bool { return !slices.Contains(o.step.Dispensable, input.ID) })
	cause := cmp.Or(o.missing(), lacking[max(required, 0)])
	if cause.Outcome == Ignored {
		return fmt.Errorf("it needs resource %q, which is left out", cause.ID)
	}
	return fmt.Errorf("it needs resource %q, which does not exist", cause.ID)
}

// readsSomethingToSave says whether an input has data, or has lost a child of any kind.
func (o stepOmission) readsSomethingToSave() bool {
	return slices.ContainsFunc(o.resources(), func(r fate.StepResource) bool {
		hasData := r.HasChild && r.Data == fate.CertainStepData
		return r.IsRead && (hasData || r.HasLostChild)
	})
}

// orphanedInput is the id of an input whose data has left the instance as an orphan, and so gets no backup. An orphan with a successor is
// not why the step is left out.
func (o stepOmission) orphanedInput() string {
	for _, row := range o.planned.input.Deleting {
		id := v1alpha1.NodeID(row.ID)
		hasSuccessor := slices.ContainsFunc(o.planned.rowsOf(id), func(row v1alpha1.ComposedResource) bool { return o.planned.objectOf(row) != nil })
		if row.State == v1alpha1.StateOrphaned && row.HoldsData != v1alpha1.DataNone && slices.Contains(o.inputs, id) && !hasSuccessor {
			return row.ID
		}
	}
	return ""
}

func (o stepOmission) resources() (all []fate.StepResource) {
	for i := range o.planned.nodes {
		if node := &o.planned.nodes[i]; !node.External && node.BeforeDeletion == 0 {
			all = append(all, o.resource(node))
		}
	}
	return all
}

// resource adds the rows to what the revision says, since a child may show data that its kind does not.
func (o stepOmission) resource(node *NodePlan) fate.StepResource {
	dataOf := func(data fate.Data) fate.StepData {
		return fate.StepDataOf(data, *node.Declared(), len(node.Generated) > 0)
	}
	found := fate.StepResource{Data: dataOf(node.class().Data), IsRead: slices.Contains(o.inputs, node.ID), IsKept: true}
	for _, row := range o.planned.rowsOf(node.ID) {
		if row.Name == "" {
			continue
		}
		found.Data = max(found.Data, dataOf(fate.InRow(row).Data))
		isUnread := row.Target == v1alpha1.TargetConsumer // its workspace may be gone
		switch {
		case isUnread, o.planned.objectOf(row) != nil:
			found.HasChild = true
			found.IsKept = found.IsKept && row.DeletionPolicy.Keeps()
		case row.UID != "", row.LostUID != "":
			found.HasLostChild = true
		}
	}
	return found
}
