package compose

import (
	"context"
	"errors"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// lookup is what an external node refers to, and what was read of it.
type lookup struct {
	node     *engine.NodePlan
	objects  []*unstructured.Unstructured
	err      error
	isCached bool
}

func (l lookup) finding() rejection.Finding {
	key := l.node.Reference.Object()
	if l.node.Reference.Selector != nil {
		key.Namespace = "" // of a list, not of an object
	}
	return rejection.Finding{Node: l.node, Key: key, Err: l.err}
}

func (rd *reader) recordReference(ctx context.Context, done lookup) {
	key, read := done.node.Reference.Key(), engine.ReadResult{Objects: done.objects}
	if done.err != nil {
		read.Failure = rd.scope.composer.report(ctx, rd.scope.readerOf(done.node), done.finding()).Message
		rd.unreadable[key] = done.err
	}
	rd.references[key] = read
	if done.isCached {
		rd.caching.references[key] = done
	} else {
		delete(rd.caching.references, key)
	}
}

// readingNodes are all nodes of a plan that have a reference.
func readingNodes(plan *engine.Plan) (reading []*engine.NodePlan) {
	for _, nodes := range [][]engine.NodePlan{plan.Nodes, plan.Connections} {
		for i := range nodes {
			if nodes[i].Reference != nil {
				reading = append(reading, &nodes[i])
			}
		}
	}
	return reading
}

func (rd *reader) unread(plan *engine.Plan) (unread []lookup, references []engine.Reference) {
	seen := map[engine.ReferenceKey]bool{}
	for _, node := range readingNodes(plan) {
		key := node.Reference.Key()
		if _, read := rd.references[key]; !read && !seen[key] {
			seen[key] = true
			unread, references = append(unread, lookup{node: node}), append(references, *node.Reference)
		}
	}
	return unread, references
}

// readReference reads what a node refers to. All providers share krop's rights on the host, so the children of other providers count
// as absent there.
func (rd *reader) readReference(ctx context.Context, l lookup) lookup {
	if l = rd.readUnfiltered(ctx, l); l.node.Reference.Target == v1alpha1.TargetHost {
		l.objects = slices.DeleteFunc(l.objects, func(object *unstructured.Unstructured) bool {
			return engine.IsOfOtherProvider(object, rd.scope.request.Program.Export.Cluster)
		})
	}
	return l
}

// readUnfiltered reads what a node refers to, whoever owns it. Only a list on the shared host leaves out other tenants' objects itself.
func (rd *reader) readUnfiltered(ctx context.Context, l lookup) lookup {
	reference := l.node.Reference
	at, err := rd.scope.composer.plane(ctx, rd.scope.readerOf(l.node), reference.Target)
	if err != nil {
		l.err = err
		return l
	}
	guarded := rd.scope.guarded(at, reference.Target)
	if reference.Selector != nil {
		request := rd.scope.request
		list := engine.VisibleList{Reader: request.instanceKey(), Target: reference.Target, Host: request.hostKey().Name, Resource: reference.GVR.GroupResource()}
		limit := request.Program.Limits.Of(budget.SelectedObjects)
		l.objects, l.err = guarded.List(ctx, reference.GVR, reference.Namespace, plane.ListOptions{Labels: reference.Selector, Limit: limit, Hides: list.Filter()})
		return l
	}
	cached := &childcache.Read{Reader: rd.scope.request.Program.Export, Since: rd.referenceSince(l.node)}
	ctx, named := childcache.WithRead(ctx, cached), plane.Object{GVR: reference.GVR, Namespace: reference.Namespace, Name: reference.Name}
	var object *unstructured.Unstructured
	if l.node.IsConnection && rd.scope.isGuarded(reference.Target) {
		object, err = rd.readConnection(ctx, at, guarded, named)
	} else {
		object, err = guarded.Get(ctx, named)
	}
	switch {
	case err == nil:
		l.objects, l.isCached = []*unstructured.Unstructured{object}, cached.Hit
	case !isAbsent(reference.Target, err):
		l.err = err
	}
	return l
}

// readConnection reads a connection Secret that a child controls also in a closed namespace. That namespace often has the controller's
// own credentials, so nobody should have to open it. Any other object there counts as absent, so that nobody can probe for names.
func (rd *reader) readConnection(ctx context.Context, whole, guarded plane.Plane, named plane.Object) (*unstructured.Unstructured, error) {
	secret, err := whole.Get(ctx, named)
	if err != nil {
		return nil, err
	}
	for _, child := range rd.inventory.observed {
		if child != nil && child.GetUID() != "" && metav1.IsControlledBy(secret, child) {
			return secret, nil
		}
	}
	secret, err = guarded.Get(ctx, named)
	if _, isClosed := errors.AsType[*sharedhost.ClosedError](err); isClosed {
		return nil, apierrors.NewNotFound(named.GVR.GroupResource(), named.Name)
	}
	return secret, err
}

// isAbsent says whether an object that the instance refers to by name doesn't exist. An object whose kind isn't served doesn't
// exist either, except in a consumer's workspace: there, the consumer may not have accepted the claim. krop deletes nothing because
// of this answer. For lists, a kind that isn't served is an error and not an empty list, since krop may delete children because a
// list is empty.
func isAbsent(target v1alpha1.Target, err error) bool {
	return plane.IsGone(err) || target != v1alpha1.TargetConsumer && plane.IsNotServed(err)
}

// reread forgets the earlier content of an object that was just written, since an instance may refer to its own children. Lists are
// only read again by the next call: if children were created for each element of a list that contains them, this would never end.
func (rd *reader) reread(key v1alpha1.ObjectKey) {
	maps.DeleteFunc(rd.references, func(reference engine.ReferenceKey, _ engine.ReadResult) bool { return reference.ObjectKey == key })
}

// unreadableReferences are the nodes of the plan whose references could not be read.
func (rd *reader) unreadableReferences(plan *engine.Plan) []rejection.Finding {
	var findings []rejection.Finding
	for _, node := range readingNodes(plan) {
		if err := rd.unreadable[node.Reference.Key()]; err != nil {
			findings = append(findings, lookup{node: node, err: err}.finding())
		}
	}
	return findings
}
