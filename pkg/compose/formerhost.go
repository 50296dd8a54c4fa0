package compose

import (
	"context"
	"slices"
	"time"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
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
func (w *work) formerHost(ctx context.Context, plan *engine.Plan, isOpen bool) (host string, warnings []string) {
	var newest remains
	for _, found := range w.searchHosts(ctx, plan) {
		if found.created.After(newest.created) || found.created.Equal(newest.created) && found.host.Name == plan.Host { // two Hosts may be one cluster
			newest = found
		}
		if found.unread && slices.ContainsFunc(engine.Rows(plan, nil), mayRemain) {
			warnings = append(warnings, engine.DescribeHost(found.host.Name)+" can't be read now: if an earlier instance of this name has left data there, this one does not get it")
		}
	}
	switch {
	case newest.created.IsZero():
		return "", warnings
	case isOpen && w.selectsAnew(ctx, plan, newest):
		return "", append(warnings, "an earlier instance of this name has left objects on "+engine.DescribeHost(newest.host.Name)+": this one selects another host, and does not get them")
	default:
		return newest.host.Name, nil
	}
}

func mayRemain(row v1alpha1.ComposedResource) bool {
	return row.Target == v1alpha1.TargetHost && (row.HoldsData != v1alpha1.DataNone || row.DeletionPolicy.Keeps())
}

// selectsAnew says whether a user has deleted the instance, and now asks for another host. That is a consumer's only way to change the
// region. If the former Host is unschedulable, it is rather the provider who has changed the selection.
func (w *work) selectsAnew(ctx context.Context, plan *engine.Plan, former remains) bool {
	if former.ofLost || former.host.Name == plan.Host || len(plan.HostFields) == 0 {
		return false
	}
	isOpen, _ := w.composer.Fleet.IsSchedulable(ctx, former.host) // in doubt, the instance gets its data
	return isOpen
}

func (w *work) searchHosts(ctx context.Context, plan *engine.Plan) []remains {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	children := childrenToSearch(plan)
	return inParallel(ctx, w.request.Program.HostKeys(), func(ctx context.Context, on v1alpha1.HostKey) remains { return w.remainsOn(ctx, on, children) })
}

// childrenToSearch has one child of each node on the host. An isolated namespace is no sign of an instance, since it always stays.
func childrenToSearch(plan *engine.Plan) (children []attempt) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		isShared := node.Isolated && node.GVR.GroupResource() == namespaces
		if node.Target == v1alpha1.TargetHost && len(node.Children) > 0 && !isShared {
			children = append(children, attempt{node: node, child: node.Children[0]})
		}
	}
	return children
}

// remainsOn does not fail, since one host must not keep instances off the others.
func (w *work) remainsOn(ctx context.Context, host v1alpha1.HostKey, children []attempt) remains {
	found := remains{host: host}
	at, err := plane.On(w.composer.planes, host).For(ctx, v1alpha1.TargetHost, w.request.Program.Export, w.request.Consumer)
	if isMissingHost(err) {
		return found
	}
	if slices.ContainsFunc(children, func(a attempt) bool { return w.hasLeftClaims(host, a.child.Key) }) {
		found.created = time.Unix(0, 0) // any child is a better sign
	}
	if found.unread = err != nil; found.unread {
		return found
	}
	for _, a := range children {
		if a.foreign, err = at.Get(ctx, plane.Object{GVR: a.node.GVR, Namespace: a.child.Key.Namespace, Name: a.child.Key.Name}); err != nil {
			found.unread = found.unread || !plane.IsGone(err)
		} else if created := a.foreign.GetCreationTimestamp().Time; w.isFormerChild(a) && created.After(found.created) {
			found.created, found.ofLost = created, found.ofLost || engine.Marked(a.foreign)
		}
	}
	return found
}

// isFormerChild is also true of retained data, so that the instance is rejected there, and doesn't start empty elsewhere.
func (w *work) isFormerChild(a attempt) bool {
	isLeftByMove := engine.Marked(a.foreign) && hashOf(a.foreign) == ""
	isOfKey := w.request.isNamedBy(a.foreign) || a.foreign.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == w.request.instanceKey().String()
	isRetained := a.foreign.GetAnnotations()[v1alpha1.AnnotationRetained] != ""
	return isOfKey && !isLeftByMove && !isTerminating(a.foreign) && (isRetained || w.isAvailable(a))
}

// hasLeftClaims says whether a child is a StatefulSet whose volumes are on the host. krop's own records know that while the host is down.
func (w *work) hasLeftClaims(host v1alpha1.HostKey, key v1alpha1.ObjectKey) bool {
	child := w.request.childAt(key)
	child.Host = host.Name
	return key.GroupResource == deletion.StatefulSets && slices.ContainsFunc(w.composer.Neighbours.LeftClaims(child), func(of v1alpha1.OrphanInstance) bool {
		return of.Cluster == child.Instance.Cluster.String() && of.Namespace == child.Instance.Namespace && of.Name == child.Instance.Name &&
			deletion.CheckNamespace(w.request.Instance, of.NamespaceUID, child.NamespaceUID) == nil
	})
}
