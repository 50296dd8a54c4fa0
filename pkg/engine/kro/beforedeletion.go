package kro

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// LeaveOut implements engine.Evaluation.
func (ev *evaluation) LeaveOut(id v1alpha1.NodeID) { ev.state(id).ignored = true }

// AssumeReady implements engine.Evaluation.
func (ev *evaluation) AssumeReady(id v1alpha1.NodeID, objects []*unstructured.Unstructured) {
	ev.Observe(id, objects)
	s := ev.state(id)
	s.checked, s.assumed = true, true
}

// hasEmptyAxis says whether a list of the node's forEach is empty, and reads no node that is left out or missing.
func hasEmptyAxis(ev *evaluation, n *node) (isEmpty bool) {
	isUnavailable := func(id v1alpha1.NodeID) bool { return ev.available(id) != nil }
	_ = ev.step(n.ID, func() error { // a list that fails asks for nothing
		isEmpty = slices.ContainsFunc(n.axes, func(a axis) bool {
			if ev.firstNone(a.list) != "" || slices.ContainsFunc(ev.nodesIn(a.list), isUnavailable) {
				return false
			}
			values, err := ev.valuesOf(n, a.list)
			return err == nil && len(values) == 0
		})
		return nil
	})
	return isEmpty
}

const notBeforeDeletion = "resource %q has beforeDeletion, and so does not exist until the instance is deleted: nothing can read it or wait for it"

func (r *resource) isJob() bool {
	return r.gvk().GroupKind() == workloads.Job
}

// timeout is zero without beforeDeletion.
func (r *resource) timeout() time.Duration {
	switch step := r.BeforeDeletion; {
	case step == nil:
		return 0
	case step.Timeout == nil:
		return v1alpha1.DefaultBeforeDeletionTimeout
	default:
		return step.Timeout.Duration
	}
}

// takeBeforeDeletion checks the field, and gives the resource the policies that follow from it.
func (c *compilation) takeBeforeDeletion(r *resource) {
	if r.BeforeDeletion == nil {
		return
	}
	path := r.path.Child("beforeDeletion")
	if timeout := r.timeout(); timeout < time.Second || timeout > v1alpha1.MaxBeforeDeletionTimeout {
		c.reject(field.Invalid(path.Child("timeout"), timeout.String(), c.about(r, "", "expected between 1s and 24h")))
	}
	for why, applies := range map[string]bool{
		"it needs a template": r.ExternalRef != nil || r.Produced != nil,
		"the consumer's workspace may be gone by then: set target to provider or host": r.Target == v1alpha1.TargetConsumer,
		"each instance creates its own object, under a name of its own: remove conflictPolicy and naming.exact": r.ConflictPolicy == v1alpha1.ConflictAdopt ||
			(r.Naming != nil && r.Naming.Exact),
		"the object is created once, and never updated: remove updatePolicy and generate": (r.UpdatePolicy != "" && r.UpdatePolicy != v1alpha1.UpdateRunOnce) ||
			len(r.Generate) > 0,
	} {
		if applies {
			c.reject(field.Forbidden(path, c.about(r, "", why)))
		}
	}
	r.UpdatePolicy, r.HoldsData = v1alpha1.UpdateRunOnce, new(false) // what it saves is safe by its release
	if !r.isJob() && !r.DeletionPolicy.Keeps() {
		r.DeletionPolicy = v1alpha1.DeletionOrphan
	}
}

// checkSteps needs the nodes in their order.
func (c *compilation) checkSteps(graph *compiledGraph, nodes []engine.Node) (warnings []engine.Warning) {
	for _, r := range c.resources {
		if r.BeforeDeletion == nil || r.kind == nil {
			continue
		}
		path, traits := r.path.Child("beforeDeletion"), graph.traitsOf(v1alpha1.NodeID(r.ID))
		if traits.HasStatus && len(r.ReadyWhen) == 0 && !r.isJob() && knownkinds.Find(r.gvk(), traits.Categories...) == nil {
			c.reject(field.Required(r.path.Child("readyWhen"), c.about(r, "", "say when it has finished, or the other children would be deleted at once")))
		}
		inputs := inputsOf(graph.nodes[v1alpha1.NodeID(r.ID)].Node, nodes)
		for _, input := range inputs {
			if input.Target == v1alpha1.TargetConsumer {
				c.reject(field.Forbidden(path, c.about(r, "", fmt.Sprintf("it needs resource %q, but the consumer's workspace may be gone by then", input.ID))))
			}
		}
		if fate.SkipsStep(rowsFor(inputs), rowsFor(nodes)) {
			warnings = append(warnings, engine.Warning{Field: path.String(), Message: c.about(r, "",
				"it is skipped, since deletionPolicy keeps all that it reads, or all data. Name what it saves in after, and give that holdsData: true")})
			continue
		}
		if message := newStepSwitches(c.resources, graph, nodes, r).warning(); message != "" {
			warnings = append(warnings, engine.Warning{Field: path.String(), Message: c.about(r, "", message)})
		}
	}
	return warnings
}

// inputsOf returns the nodes that a step reads, also by way of externalRefs.
func inputsOf(step engine.Node, nodes []engine.Node) (inputs []engine.Node) {
	read := sets.New(step.DependsOn...)
	for _, node := range slices.Backward(nodes) {
		if !read.Has(node.ID) {
			continue
		}
		inputs = append(inputs, node)
		if node.External {
			read.Insert(node.DependsOn...)
		}
	}
	return inputs
}

// rowsFor has one child for each node that a living instance writes, with the blueprint's own policies.
func rowsFor(nodes []engine.Node) (rows []v1alpha1.ComposedResource) {
	for _, node := range nodes {
		if node.External || node.BeforeDeletion > 0 {
			continue
		}
		row := v1alpha1.ComposedResource{Name: string(node.ID), APIVersion: node.GVK.GroupVersion().String(), Resource: node.GVR.Resource}
		fate.Class{Data: node.Declared().Data(), Policy: node.DeletionPolicy}.PutInto(&row)
		rows = append(rows, row)
	}
	return rows
}

var readsDeletionTime = regexp.MustCompile(`\bschema\.\??metadata(\.\??|\[\??["'])deletionTimestamp`)

// warnOfDeletionTime is for each expression.
func (x *checker) warnOfDeletionTime(e *checked) {
	if isStep := e.resource != nil && e.resource.BeforeDeletion != nil; !isStep && readsDeletionTime.MatchString(e.Original) {
		x.warnings = append(x.warnings, engine.Warning{Field: e.path.String(), Message: x.about(e.resource, e.role,
			"it never sees a deletionTimestamp, since a deleted instance is not planned again. To create an object then, use beforeDeletion")})
	}
}
