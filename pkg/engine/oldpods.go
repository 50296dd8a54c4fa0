package engine

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// What old Pods use stays until they have gone. So a child that is switched off, or has got another name, stays until the workloads that
// read it have replaced their Pods. An old Deployment stays until its successor has Pods, as an old ReplicaSet would. An old child may
// also be what keeps its successor from getting ready, unless it is a passive input. So it only stays beside a ready one.

// laterGenerations is how many old children stay beside the oldest, which the Pods that serve have. The next updates may be stuck too,
// each with a Pod or two.
const laterGenerations = 2

var deployments = workloads.Deployments.GroupResource()

// keptForWorkloads returns the old children that stay, each with a workload that has not moved on. The rows of a node are newest first.
func (p *Plan) keptForWorkloads(rows []v1alpha1.ComposedResource, wanted map[v1alpha1.ObjectKey]bool) map[v1alpha1.ObjectKey]v1alpha1.NodeID {
	type generations struct{ of, awaited v1alpha1.NodeID }
	var renamed map[generations][]v1alpha1.ObjectKey
	users := sync.OnceValue(func() []podUser { return p.usersBehind(rows) })
	kept := map[v1alpha1.ObjectKey]v1alpha1.NodeID{}
	for _, row := range rows {
		// Without a UID it may exist too, if krop has crashed after the write.
		if row.Name == "" || wanted[row.Key()] || !p.wouldBeDeleted(row) {
			continue
		}
		group := generations{of: v1alpha1.NodeID(row.ID), awaited: p.awaitedBy(row, users)}
		if group.awaited == "" {
			continue
		}
		if node := writer(p, row); node != nil && node.Collection { // its members are no generations of each other
			kept[row.Key()] = group.awaited
			continue
		} else if node != nil {
			group.of = node.ID
		}
		if renamed == nil {
			renamed = map[generations][]v1alpha1.ObjectKey{}
		}
		renamed[group] = append(renamed[group], row.Key())
	}
	for group, old := range renamed {
		for _, key := range p.boundedGenerations(old) {
			kept[key] = group.awaited
		}
	}
	return kept
}

// wouldBeDeleted is for a child that the plan lacks. It is false once the deletion has begun.
func (p *Plan) wouldBeDeleted(row v1alpha1.ComposedResource) bool {
	live := p.observed[row.Key()]
	isGoing := fate.IsLeaving(row) || (live != nil && live.GetDeletionTimestamp() != nil)
	isRequested := row.Cause == v1alpha1.CauseInstanceChanged || row.Cause == v1alpha1.CauseDataLossAllowed
	becomesOrphan := fate.Most(row.HoldsData) == v1alpha1.DataHeld && !isRequested
	return !becomesOrphan && !row.DeletionPolicy.Keeps() && !isGoing
}

// awaitedBy is the workload for whose rollout such a child stays; empty if there is none.
func (p *Plan) awaitedBy(row v1alpha1.ComposedResource, users func() []podUser) v1alpha1.NodeID {
	node, resource := writer(p, row), row.Key().GroupResource
	switch {
	case node == nil && resource == deployments:
		return p.laterDeploymentBehind(row)
	case node == nil && workloads.IsPassiveInput(resource): // this revision does not say who has read it
		return firstUser(users(), row, func(podUser) bool { return true })
	case node == nil, !node.couldRender(row):
		return ""
	case node.Outcome == Ignored && p.mayBlockAlternative(row):
		return ""
	case node.Outcome == Ignored:
		return cmp.Or(p.readerBehind(node.ID), namedBy(users(), row))
	case node.Collection && p.DemandFor(row) == fate.Dropped: // a member may be a login that has to end now
		return namedBy(users(), row)
	case node.Outcome != Desired:
		return ""
	case workloads.IsPassiveInput(resource), !workloads.Is(node.GVK.GroupKind()) && node.childrenAreReady():
		return p.readerBehind(node.ID)
	case resource == deployments && slices.ContainsFunc(node.Children, Child.needsPredecessor):
		return node.ID
	default:
		return ""
	}
}

// mayBlockAlternative says whether a resource of the same kind was switched on in the place of a row's, and is not ready.
func (p *Plan) mayBlockAlternative(row v1alpha1.ComposedResource) bool {
	return !workloads.IsPassiveInput(row.Key().GroupResource) && slices.ContainsFunc(p.Nodes, func(other NodePlan) bool {
		isAlternative := other.Traits.IsConditional && other.Outcome == Desired && other.couldRender(row)
		return isAlternative && !slices.Contains(other.Traits.Reads, v1alpha1.NodeID(row.ID)) && !other.childrenAreReady()
	})
}

// podUser is an existing workload of the instance that may have Pods of an earlier plan.
type podUser struct {
	row    v1alpha1.ComposedResource
	inputs sets.Set[workloads.Input]
}

// usersBehind leaves out the workloads that the plan drops, and those that have finished.
func (p *Plan) usersBehind(rows []v1alpha1.ComposedResource) (users []podUser) {
	for _, row := range rows {
		live, node := p.observed[row.Key()], writer(p, row)
		runs := workloads.RunsAlways(row.GroupKind()) || row.GroupKind() == workloads.CronJob
		if live == nil || node == nil || !runs || p.DemandFor(row) == fate.Dropped {
			continue
		}
		isBehind := func(c Child) bool { return c.Key == row.Key() && c.isBehind() }
		if node.undecided() || slices.ContainsFunc(node.Children, isBehind) {
			inputs := workloads.Of(live).Inputs().Union(workloads.Of(cmp.Or(p.found[row.Key()], live)).Inputs())
			users = append(users, podUser{row: row, inputs: inputs})
		}
	}
	return users
}

// namedBy is the first of the workloads whose template names a row's child; empty if there is none. Once the template is replaced, only
// the row says that old Pods name it.
func namedBy(users []podUser, row v1alpha1.ComposedResource) v1alpha1.NodeID {
	input := workloads.Input{Resource: row.Key().GroupResource, Name: row.Name}
	return cmp.Or(
		firstUser(users, row, func(user podUser) bool { return user.inputs.Has(input) }),
		firstUser(users, row, func(podUser) bool { return row.Reason == v1alpha1.ReasonKeptForWorkloads }),
	)
}

// firstUser only looks in the namespace of a row's child.
func firstUser(users []podUser, row v1alpha1.ComposedResource, matches func(podUser) bool) v1alpha1.NodeID {
	for _, user := range users {
		if user.row.Target == row.Target && user.row.Namespace == row.Namespace && matches(user) {
			return v1alpha1.NodeID(user.row.ID)
		}
	}
	return ""
}

func (n *NodePlan) childrenAreReady() bool {
	return n.Ready && !slices.ContainsFunc(n.Children, func(c Child) bool { return c.Observed == nil || !n.readinessOf(c).CountsAsReady() })
}

// laterDeploymentBehind finds the successor of a Deployment whose resource has got another id: any that is newer may be it.
func (p *Plan) laterDeploymentBehind(row v1alpha1.ComposedResource) v1alpha1.NodeID {
	old := p.observed[row.Key()]
	maySucceed := func(c Child) bool {
		isNewer := old == nil || c.Observed == nil || c.Observed.GetCreationTimestamp().After(old.GetCreationTimestamp().Time)
		return isNewer && c.needsPredecessor()
	}
	for i := range p.Nodes {
		if node := &p.Nodes[i]; node.couldRender(row) && slices.ContainsFunc(node.Children, maySucceed) {
			return node.ID
		}
	}
	return ""
}

// needsPredecessor is false for a Deployment whose author wants no two generations of Pods at once.
func (c Child) needsPredecessor() bool { return workloads.Surges(c.Object) && c.isBehind() }

// readerBehind is the first workload that reads a node, and may still have Pods of an earlier plan; empty if there is none. It may
// read it through others, as an address in a ConfigMap.
func (p *Plan) readerBehind(id v1alpha1.NodeID) v1alpha1.NodeID {
	read := sets.New(id)
	for i := range p.Nodes { // readers come after what they read
		node := &p.Nodes[i]
		switch {
		case node.External, !read.HasAny(node.Traits.Reads...):
		case !workloads.Is(node.GVK.GroupKind()), node.Outcome == Ignored:
			read.Insert(node.ID)
		case node.undecided() || slices.ContainsFunc(node.Children, Child.isBehind):
			return node.ID
		}
	}
	return ""
}

func (c Child) isBehind() bool {
	if c.Run.CleanedUp {
		return false
	}
	if c.Observed == nil {
		return true
	}
	return !c.isWritten() || workloads.IsReplacingPods(c.Observed)
}

// isWritten is for a child that is observed.
func (c Child) isWritten() bool {
	const hash = v1alpha1.AnnotationDesiredHash
	return c.Observed.GetAnnotations()[hash] == c.Object.GetAnnotations()[hash]
}

// boundedGenerations keeps the oldest and the newest ones. It keeps all while one can't be read, which may be the oldest.
func (p *Plan) boundedGenerations(old []v1alpha1.ObjectKey) []v1alpha1.ObjectKey {
	if len(old) <= laterGenerations+1 || slices.ContainsFunc(old, func(key v1alpha1.ObjectKey) bool { return p.observed[key] == nil }) {
		return old
	}
	// The order of the rows decides within a second. It would not do alone, since a rollback moves a row to the front.
	slices.SortStableFunc(old, func(a, b v1alpha1.ObjectKey) int {
		return p.observed[b].GetCreationTimestamp().Compare(p.observed[a].GetCreationTimestamp().Time)
	})
	return append(old[:laterGenerations:laterGenerations], old[len(old)-1])
}

// keptFor is the row of such a child. It keeps no instance from being ready.
func keptFor(row v1alpha1.ComposedResource, reader v1alpha1.NodeID) v1alpha1.ComposedResource {
	setReady(&row)
	setReason(&row, v1alpha1.ReasonKeptForWorkloads, fmt.Sprintf("is no longer part of the instance, and stays until resource %q has finished its rollout", reader))
	return row
}
