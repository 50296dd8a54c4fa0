package compose

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// searchPage keeps a page of large Secrets within the bound on a list.
const searchPage = 100

// guarded is a plane without the namespaces of the shared host that are closed to the instance. Removing a child does not go through
// it, so that closing a namespace leaves nothing behind.
func (s *scope) guarded(at plane.Plane, target v1alpha1.Target) plane.Plane {
	if !s.isGuarded(target) {
		return at
	}
	return s.composer.SharedHost.Guard(at, s.request.Program.Export.Cluster, s.exemptions)
}

func (s *scope) isGuarded(target v1alpha1.Target) bool {
	return target == v1alpha1.TargetHost && s.request.hostKey().Name == "" && s.composer.SharedHost != nil
}

// exemptions are the closed namespaces that the instance keeps. They are decided once, and then stored. Safe for concurrent use.
type exemptions struct {
	scope *scope
	// isStored says that they are decided.
	isStored bool
	// isUnchanged says that an earlier release has stored the instance, with this revision and this spec. Whatever it uses is then what it
	// has used before. Its status doesn't say where it reads, so only a plan can show that.
	isUnchanged bool
	// isNew says that the instance is being created.
	isNew bool

	mutex sync.Mutex
	known sharedhost.Fixed
	// searched are the namespaces that have no former child.
	searched sets.Set[string]
}

func newExemptions(s *scope, stored v1alpha1.Composition) *exemptions {
	e := &exemptions{scope: s, isStored: stored.HostExemptions != nil, known: sharedhost.OfInstance(stored), searched: sets.New[string]()}
	e.isNew = stored.ObservedGeneration == 0 && len(stored.Resources) == 0
	isOfEarlierRelease := !e.isStored && !e.isNew
	hasOtherProgram := s.movesRevision() || s.mode.previewsEdit
	if !isOfEarlierRelease || hasOtherProgram {
		return e
	}
	e.isUnchanged = stored.ObservedGeneration == s.request.Instance.GetGeneration()
	// A resource that is switched off, or that only runs before the deletion, is in no plan yet.
	for _, node := range s.request.Program.Nodes {
		if node.Target == v1alpha1.TargetHost && !node.Isolated && stored.Host == "" {
			e.known = e.known.With(node.Namespace)
		}
	}
	return e
}

// HasNamespace implements sharedhost.Exemptions.
func (e *exemptions) HasNamespace(namespace string) bool {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.isUnchanged || e.known.HasNamespace(namespace)
}

// HasList implements sharedhost.Exemptions.
func (e *exemptions) HasList(resource schema.GroupResource) bool {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.isUnchanged || e.known.HasList(resource)
}

// Claim implements sharedhost.Exemptions. A new instance gets the namespaces in which a child waits for it, as after krop migrate or a
// loss of krop's storage. Only somebody who could write there can have marked one. It has to search, since the names of children may
// depend on what the instance reads there.
func (e *exemptions) Claim(ctx context.Context, namespace string) (bool, error) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if e.known.HasNamespace(namespace) || !e.isNew || e.searched.Has(namespace) {
		return e.known.HasNamespace(namespace), nil
	}
	found, err := e.hasFormerChild(ctx, namespace)
	if found {
		e.known = e.known.With(namespace)
	} else if err == nil {
		e.searched.Insert(namespace)
	}
	return found, err
}

func (e *exemptions) hasFormerChild(ctx context.Context, namespace string) (found bool, _ error) {
	request := e.scope.request
	host, err := e.scope.wholePlane(ctx, v1alpha1.TargetHost)
	if err != nil {
		return false, err
	}
	options := plane.ListOptions{Labels: labels.Everything(), Limit: searchPage, Visit: func(object *unstructured.Unstructured) {
		found = found || request.isFormerOwnerOf(object)
	}}
	listed := sets.New[schema.GroupResource]()
	for _, node := range request.Program.Nodes {
		isNamespacedChild := node.Target == v1alpha1.TargetHost && node.Namespaced && !node.External
		if !isNamespacedChild || listed.Has(node.GVR.GroupResource()) {
			continue
		}
		listed.Insert(node.GVR.GroupResource())
		if _, err := host.List(ctx, node.GVR, namespace, options); err != nil && !plane.IsOutOfSight(err) {
			return false, err
		}
		if found {
			return true, nil
		}
	}
	return false, nil
}

// toStore is nil for an instance that does not use a host, and while an incomplete plan may hide some of what an earlier one uses.
func (e *exemptions) toStore(plan *engine.Plan, isComplete bool) *v1alpha1.HostExemptions {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	known := e.known
	switch {
	case e.isStored:
	case e.scope.composer.SharedHost == nil, !e.scope.request.Program.UsesHost(), e.isUnchanged && !isComplete:
		return nil
	case e.isUnchanged && plan.Host == "":
		known = withUsesOf(plan, known)
	}
	return new(v1alpha1.HostExemptions(known))
}

// withUsesOf adds what a plan reads and writes on the host.
func withUsesOf(plan *engine.Plan, known sharedhost.Fixed) sharedhost.Fixed {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.Target != v1alpha1.TargetHost {
			continue
		}
		for _, child := range node.Children {
			known = known.With(child.Key.Namespace)
		}
		if node.Reference == nil {
			continue
		}
		known = known.With(node.Reference.Namespace)
		if node.Namespaced && node.Reference.Namespace == "" && !known.HasList(node.GVR.GroupResource()) {
			known.Lists = append(slices.Clip(known.Lists), node.GVR.GroupResource().String())
		}
	}
	return known
}
