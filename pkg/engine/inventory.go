package engine

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// maxMessage is how many bytes of a message are stored: enough to act on, and small against etcd's
// limit of an object even with a thousand failing children.
const maxMessage = 1024

// Rows returns the inventory for a plan: a row for each child, and a row without a name for each node that has no child. Rows of
// other children stay until the caller removes them, which it does when a child is known to be gone. UIDs are those of the observed
// objects, or else those of the previous rows.
//
// The state of a row is Pending, Ignored or Failed. If the child is observed, it is Applied, Ready or Unhealthy. Children that are
// Stale are Deleting. External nodes have no rows, since krop never deletes what they read.
func Rows(plan *Plan, previous []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	known := make(map[v1alpha1.ObjectKey]v1alpha1.ComposedResource, len(previous))
	for _, row := range previous {
		if row.Name != "" {
			known[row.Key()] = row
		}
	}
	wanted := wantedKeys(plan)
	earlier, others := plan.earlierRows(previous, wanted)
	rows := make([]v1alpha1.ComposedResource, 0, len(previous)+len(plan.Nodes))
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.External {
			continue
		}
		ofNode := append(plan.childRows(node, known), earlier[node.ID]...)
		if len(ofNode) == 0 {
			ofNode = append(ofNode, plan.row(node))
		}
		for i := range ofNode {
			ofNode[i].DependsOn = nil
		}
		ofNode[0].DependsOn = node.Reads
		rows = append(rows, ofNode...)
	}
	return append(rows, others...)
}

func wantedKeys(plan *Plan) map[v1alpha1.ObjectKey]bool {
	wanted := make(map[v1alpha1.ObjectKey]bool)
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			wanted[child.Key] = true
		}
	}
	return wanted
}

func (p *Plan) childRows(node *NodePlan, known map[v1alpha1.ObjectKey]v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	rows := make([]v1alpha1.ComposedResource, 0, len(node.Children))
	for _, child := range node.Children {
		row := p.childRow(node, child)
		before := known[child.Key]
		row.UID, row.Creation = before.UID, before.Creation
		row.Nested, row.LostUID, row.Occupied = before.Nested, before.LostUID, before.Occupied
		fate.Carry(&row, before)
		node.class().ForObject(child.Observed, before.Borrowed).PutInto(&row)
		switch {
		case child.standIn != nil: // its UID would make it a child, which krop deletes
			standing := child
			standing.Observed = child.standIn
			p.describeObserved(&row, node, standing)
		case child.Observed == nil:
			setReason(&row, v1alpha1.ReasonNotWritten, notWritten(row))
		default:
			if uid := child.Observed.GetUID(); uid != "" {
				row.UID, row.Creation = uid, child.Observed.GetAnnotations()[v1alpha1.AnnotationCreation]
			}
			row.Nested = row.Target != v1alpha1.TargetHost && IsNested(child.Observed)
			row.Workloads = listedWorkloads(child.installed)
			p.describeObserved(&row, node, child)
		}
		if row.UID != "" && row.UID == before.UID {
			row.Volumes = before.Volumes
		}
		p.describeRun(&row, before, node, child)
		rows = append(rows, row)
	}
	return rows
}

// childRow is what is known of the child's node, with the child's name.
func (p *Plan) childRow(node *NodePlan, child Child) v1alpha1.ComposedResource {
	row := p.row(node)
	row.Namespace, row.Name = child.Key.Namespace, child.Key.Name
	row.ProducedKey = child.ProducedKey
	return row
}

func notWritten(row v1alpha1.ComposedResource) string { return Describe(row) + " " + NotWrittenYet }

// NotWrittenYet is what is said of children that are to be written next.
const NotWrittenYet = "is not written yet"

// describeObserved says how a child is that exists. Whether others may read it is up to readyWhen alone, so that a child
// that is not ready for another reason takes no status field and no other child away.
func (p *Plan) describeObserved(row *v1alpha1.ComposedResource, node *NodePlan, child Child) {
	row.State = observedState(node)
	switch {
	case node.Err != nil:
		return
	case !node.HasReadyWhen, node.Ready, child.Ready:
		p.reportReadiness(row, child.Observed, node.readinessOf(child))
	case child.Waiting != nil:
		p.setWaiting(row, child.Waiting)
	}
	p.reportNotSynced(row, child.Observed)
	p.reportScaledToZero(row, node, child)
	reportUnfit(row, child.Observed)
}

func observedState(node *NodePlan) v1alpha1.State {
	switch {
	case node.Err != nil:
		return v1alpha1.StateFailed
	case node.Ready:
		return v1alpha1.StateReady
	default:
		return v1alpha1.StateApplied
	}
}

// earlierRows are the named rows whose children are not wanted now: by node, and those whose node is no longer in the program, or is
// External by now.
func (p *Plan) earlierRows(previous []v1alpha1.ComposedResource, wanted map[v1alpha1.ObjectKey]bool) (ofNodes map[v1alpha1.NodeID][]v1alpha1.ComposedResource, others []v1alpha1.ComposedResource) {
	ofNodes = map[v1alpha1.NodeID][]v1alpha1.ComposedResource{}
	kept := p.keptForWorkloads(previous, wanted)
	for _, row := range previous {
		if row.Name == "" || wanted[row.Key()] {
			continue
		}
		node := writer(p, row)
		if IsPipelineReason(row.Reason) { // only this plan can tell whether the pipeline still fails
			row.Reason = v1alpha1.ReasonFailed
		}
		switch {
		case row.State == v1alpha1.StateOrphaned: // until it is wanted again
		case kept[row.Key()] != "":
			row = keptFor(row, kept[row.Key()])
		case stale(p, row, wanted):
			row = deleting(row)
		case node != nil:
			if row.Cause != "" && p.DemandFor(row) == fate.Wanted {
				fate.EndCause(&row)
			}
			current := p.row(node)
			if successor := node.unwritten(); successor >= 0 && current.Message == "" {
				setReason(&current, v1alpha1.ReasonNotWritten, notWritten(p.childRow(node, node.Children[successor])))
			}
			if !node.undecided() && p.keepsForPipeline(node, row) {
				current.State, current.WaitingFor = v1alpha1.StatePending, ""
				setReason(&current, v1alpha1.ReasonKeptForPipeline, keptForPipeline(row))
			}
			row.State, row.WaitingFor, row.Reason, row.Details, row.Message = current.State, current.WaitingFor, current.Reason, current.Details, current.Message
			p.describeStaying(&row, node)
			p.describeHeldBack(&row, node)
			p.noteResult(&row, node)
		}
		if node == nil {
			others = append(others, row)
		} else {
			ofNodes[node.ID] = append(ofNodes[node.ID], row)
		}
	}
	return ofNodes, others
}

// deleting is the row of a child that is to go. One that is being deleted already says what holds it: it would have
// to say so anew after each plan otherwise.
func deleting(row v1alpha1.ComposedResource) v1alpha1.ComposedResource {
	if row.State != v1alpha1.StateDeleting {
		row.State, row.WaitingFor = v1alpha1.StateDeleting, ""
		setReason(&row, v1alpha1.ReasonDeleting, "is no longer part of the instance")
	}
	return row
}

// row is what is known of the node itself.
func (p *Plan) row(n *NodePlan) v1alpha1.ComposedResource {
	row := v1alpha1.ComposedResource{
		ID:         string(n.ID),
		Target:     n.Target,
		APIVersion: n.GVK.GroupVersion().String(),
		Kind:       n.GVK.Kind,
		Resource:   n.GVR.Resource,
		State:      v1alpha1.StatePending,
		Wave:       n.Level,
	}
	n.class().PutInto(&row)
	switch n.Outcome {
	case Ignored:
		row.State = v1alpha1.StateIgnored
		if n.BeforeDeletion > 0 {
			row.Message = "is created when the instance is deleted"
		}
	case Failed:
		row.State = v1alpha1.StateFailed
	case Desired:
		if n.Ready && len(n.Children) == 0 && !n.External {
			row.State, row.Message = v1alpha1.StateReady, "an empty list: no children"
		}
	}
	if p.lacksOptional(n) {
		row.State, row.Message = v1alpha1.StateIgnored, Truncated(p.Explain(n.Waiting))
	} else if n.Waiting != nil {
		p.setWaiting(&row, n.Waiting)
	}
	if n.Err != nil {
		p.setFailure(&row, n)
	}
	return row
}

// Truncated is what is stored of a message: its beginning and its end.
func Truncated(message string) string {
	if len(message) <= maxMessage {
		return message
	}
	head, tail := budget.Ends(message, maxMessage)
	return head + "…" + tail
}

// Stale returns the children that the instance no longer needs: their node is Desired or Ignored and doesn't have them any more, or
// the program has no such node, and no undecided node may turn out to need them. Rows without a name are never stale, since they
// have no child. Neither is a child that old Pods may still need. A member that a waiting list has lost is.
func Stale(plan *Plan, rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	wanted := wantedKeys(plan)
	kept := plan.keptForWorkloads(rows, wanted)
	var out []v1alpha1.ComposedResource
	for _, row := range rows {
		if kept[row.Key()] == "" && stale(plan, row, wanted) {
			out = append(out, row)
		}
	}
	return out
}

func stale(plan *Plan, row v1alpha1.ComposedResource, wanted map[v1alpha1.ObjectKey]bool) bool {
	if row.Name == "" || wanted[row.Key()] {
		return false
	}
	if row.State == v1alpha1.StateOrphaned {
		return true
	}
	if node := writer(plan, row); node != nil {
		if plan.isStillNamed(node) {
			return false
		}
		if node.Collection && node.Outcome == Pending {
			return plan.isRemovedMember(node, row)
		}
		return (node.Outcome == Ignored || node.Outcome == Desired && node.isWritten()) && !plan.keepsForPipeline(node, row)
	}
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; (node.undecided() || !node.isWritten()) && node.couldRender(row) {
			return false
		}
	}
	return true
}

// Demand says how much a plan wants a child. Greater is more.
type Demand int

const (
	// Dropped children are no part of the plan.
	Dropped Demand = iota
	// Undecided children are of a node that is Pending or Failed.
	Undecided
	// Wanted children are part of the plan.
	Wanted
)

// Demands returns a function that says how much the plan wants a row's child.
func (p *Plan) Demands() func(v1alpha1.ComposedResource) Demand {
	wanted := wantedKeys(p)
	return func(row v1alpha1.ComposedResource) Demand {
		if wanted[row.Key()] {
			return Wanted
		}
		if node := writer(p, row); node != nil && node.undecided() {
			return Undecided
		}
		return Dropped
	}
}

// writer is the node that writes the row's child, nil if the program has none of that id any more.
func writer(plan *Plan, row v1alpha1.ComposedResource) *NodePlan {
	if node := plan.Node(v1alpha1.NodeID(row.ID)); node != nil && !node.External {
		return node
	}
	return nil
}

// isWritten says whether all children of the node exist. Until then, krop keeps its earlier children: the new ones may replace
// them, but creating them may still fail.
func (n *NodePlan) isWritten() bool { return n.unwritten() < 0 }

// unwritten is the index of the first child that doesn't exist; -1 if all do.
func (n *NodePlan) unwritten() int {
	return slices.IndexFunc(n.Children, func(child Child) bool { return child.Observed == nil })
}

func (n *NodePlan) undecided() bool { return n.Outcome == Pending || n.Outcome == Failed }

func (n *NodePlan) couldRender(row v1alpha1.ComposedResource) bool {
	return !n.External && n.Target == row.Target && n.GVR.GroupResource() == row.Key().GroupResource
}

// TeardownWave returns the children that can be deleted next: those with the highest wave. Other children may be their
// dependencies, and stay until they are gone.
func TeardownWave(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	var wave []v1alpha1.ComposedResource
	for _, row := range rows {
		switch {
		case row.Name == "":
		case len(wave) == 0 || row.Wave > wave[0].Wave:
			wave = []v1alpha1.ComposedResource{row}
		case row.Wave == wave[0].Wave:
			wave = append(wave, row)
		}
	}
	return wave
}
