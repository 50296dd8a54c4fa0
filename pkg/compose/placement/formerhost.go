package placement

import (
	"context"
	"slices"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// searchTimeout is how long a new instance waits for a host that may have its former children. A host that takes longer counts as down.
const searchTimeout = 5 * time.Second

// remains is what a Host has of earlier instances with the key of a new one.
type remains struct {
	host v1alpha1.HostKey
	// created is when the newest object was; zero if there is none.
	created time.Time
	// ofLost says that nobody has deleted their instance.
	ofLost bool
	// unread says that there may be more.
	unread bool
}

// formerHost is the one where the instance takes objects back. If it is empty, the warnings say where the instance may miss some.
// isOpen says that the plan's host is schedulable.
func (p Placer) formerHost(ctx context.Context, plan *engine.Plan, isOpen bool) (host string, warnings []string) {
	var newest remains
	for _, found := range p.searchHosts(ctx, plan) {
		winsTie := found.created.Equal(newest.created) && found.host.Name == plan.Host // two Hosts may be one cluster
		if found.created.After(newest.created) || winsTie {
			newest = found
		}
		if found.unread && slices.ContainsFunc(engine.Rows(plan, nil), mayRemain) {
			warnings = append(warnings, engine.DescribeHost(found.host.Name)+" can't be read now: if an earlier instance of this name has left data there, this one does not get it")
		}
	}
	switch {
	case newest.created.IsZero():
		return "", warnings
	case isOpen && p.selectsAnew(ctx, plan, newest):
		return "", append(warnings, "an earlier instance of this name has left objects on "+engine.DescribeHost(newest.host.Name)+": this one selects another host, and does not get them")
	default:
		return newest.host.Name, nil
	}
}

func mayRemain(row v1alpha1.ComposedResource) bool {
	mayBeKept := row.HoldsData != v1alpha1.DataNone || row.DeletionPolicy.Keeps()
	return row.Target == v1alpha1.TargetHost && mayBeKept
}

// selectsAnew says whether a user has deleted the instance, and now asks for another host. That is a consumer's only way to change the
// region. If the former Host is unschedulable, it is rather the provider who has changed the selection.
func (p Placer) selectsAnew(ctx context.Context, plan *engine.Plan, former remains) bool {
	if former.ofLost || former.host.Name == plan.Host || len(plan.HostFields) == 0 {
		return false
	}
	isOpen, _ := p.Hosts.IsSchedulable(ctx, former.host) // in doubt, the instance gets its data
	return isOpen
}

func (p Placer) searchHosts(ctx context.Context, plan *engine.Plan) []remains {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	children := childrenToSearch(plan)
	return pass.InParallel(ctx, p.Instance.Program.HostKeys(), func(ctx context.Context, on v1alpha1.HostKey) remains { return p.remainsOn(ctx, on, children) })
}

type plannedChild struct {
	node  *engine.NodePlan
	child engine.Child
}

// childrenToSearch has one child of each node on the host. An isolated namespace is no sign of an instance, since it always stays.
func childrenToSearch(plan *engine.Plan) (children []plannedChild) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		isShared := node.Isolated && node.GVR.GroupResource() == pass.Namespaces
		if node.Target == v1alpha1.TargetHost && len(node.Children) > 0 && !isShared {
			children = append(children, plannedChild{node: node, child: node.Children[0]})
		}
	}
	return children
}

// remainsOn does not fail, since one host must not keep instances off the others.
func (p Placer) remainsOn(ctx context.Context, host v1alpha1.HostKey, children []plannedChild) remains {
	found := remains{host: host}
	at, err := p.Planes.OnHost(host).For(ctx, v1alpha1.TargetHost, p.Instance.Program.Export, p.Instance.Consumer)
	if pass.IsMissingHost(err) {
		return found
	}
	if slices.ContainsFunc(children, func(a plannedChild) bool { return p.hasLeftClaims(host, a.child.Key) }) {
		found.created = time.Unix(0, 0) // any child is a better sign
	}
	if err != nil {
		return p.unread(found)
	}
	isUnread := false
	for _, a := range children {
		object, err := at.Get(ctx, plane.Object{GVR: a.node.GVR, Namespace: a.child.Key.Namespace, Name: a.child.Key.Name})
		if err != nil {
			isUnread = isUnread || !plane.IsGone(err)
			continue
		}
		created := object.GetCreationTimestamp().Time
		if p.IsFormerChild(a.node, a.child, object) && created.After(found.created) {
			found.created = created
			found.ofLost = found.ofLost || engine.Marked(object)
		}
	}
	if isUnread {
		return p.unread(found)
	}
	return found
}

// unread takes an Orphan with data for a sign. The instance then goes to that host, and is rejected until the host answers.
func (p Placer) unread(found remains) remains {
	found.unread = true
	beside := p.Instance.ChildAt(v1alpha1.ObjectKey{Target: v1alpha1.TargetHost})
	beside.Host = found.host.Name
	if found.created.IsZero() && p.Neighbours.HasOrphanedData(beside) {
		found.created, found.ofLost = time.Unix(0, 0), true
	}
	return found
}

// hasLeftClaims says whether an earlier child of this name has left volumes on the host. krop's own records know that while the host is down.
func (p Placer) hasLeftClaims(host v1alpha1.HostKey, key v1alpha1.ObjectKey) bool {
	child := p.Instance.ChildAt(key)
	child.Host = host.Name
	return deletion.LeavesClaims(key, "") && slices.ContainsFunc(p.Neighbours.LeftClaims(child), func(of v1alpha1.OrphanInstance) bool {
		return of.Cluster == child.Instance.Cluster.String() && of.Namespace == child.Instance.Namespace && of.Name == child.Instance.Name &&
			deletion.CheckNamespace(p.Instance.Object, of.NamespaceUID, child.NamespaceUID) == nil
	})
}
