// Package namespacesetup creates a consumer's isolated namespaces on a host, and gives them the provider's labels and objects. These are
// no children: all instances in a namespace share them.
package namespacesetup

import (
	"context"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Blueprints knows the blueprints that share namespaces.
type Blueprints interface {
	// Siblings are the current revisions of all blueprints in the export's workspace, in the order of their names.
	Siblings(export v1alpha1.ExportKey) []*engine.Program
}

// Setup serves one pass of one instance. Its methods need the instance's host, so they must follow the first plan. Safe for concurrent use.
type Setup struct {
	planes     plane.Planes
	blueprints Blueprints
	recent     *Recent

	once    sync.Once
	content *content

	mutex sync.Mutex
	// done has the result for each namespace that this pass has set up.
	done map[string]error
}

// New begins a pass. It makes no call.
func New(planes plane.Planes, blueprints Blueprints, recent *Recent) *Setup {
	return &Setup{planes: planes, blueprints: blueprints, recent: recent, done: map[string]error{}}
}

func (s *Setup) wanted(of pass.Instance) *content {
	s.once.Do(func() { s.content = contentOf(of.Program, of.HostKey(), s.blueprints) })
	return s.content
}

// IsEmpty says whether the blueprint gives its namespaces neither labels nor objects.
func (s *Setup) IsEmpty(of pass.Instance) bool { return s.wanted(of).isEmpty() }

// NamespaceOf is the isolated namespace that a child is, or is in; empty if there is none.
func NamespaceOf(child v1alpha1.ObjectKey) string {
	name := child.Namespace
	if child.GroupResource == pass.Namespaces {
		name = child.Name
	}
	if child.Target != v1alpha1.TargetHost || !engine.IsIsolatedNamespace(name) {
		return ""
	}
	return name
}

// Protect keeps a planned Namespace from changing reserved labels. It returns the new children that have the name of a namespace's object.
func (s *Setup) Protect(of pass.Instance, plan *engine.Plan) (colliding []v1alpha1.ObjectKey) {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if NamespaceOf(child.Key) == "" {
				continue
			}
			name := child.Key
			name.Namespace = ""
			if _, isReserved := s.wanted(of).reservedObjects[name]; isReserved && child.Observed == nil {
				colliding = append(colliding, child.Key)
			}
			if name.GroupResource == pass.Namespaces {
				child.Object.SetLabels(s.wanted(of).overriding(child.Object.GetLabels()))
			}
		}
	}
	return colliding
}

// Write gives a namespace its labels and objects, once for each pass.
func (s *Setup) Write(ctx context.Context, of pass.Instance, name string) error {
	if s.IsEmpty(of) {
		return nil
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if _, isDone := s.done[name]; !isDone {
		s.done[name] = s.writeSetup(ctx, of, name)
	}
	return s.done[name]
}

// CheckNames fails if something else has the name of one of the namespace's objects, such as a copy that came with restored data.
func (s *Setup) CheckNames(ctx context.Context, of pass.Instance, namespace string) error {
	if s.IsEmpty(of) {
		return nil
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	at, err := of.Plane(ctx, s.planes, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	for _, object := range s.wanted(of).objects {
		gvr := object.Key.GroupResource.WithVersion(object.Object.GroupVersionKind().Version)
		live, err := at.Get(ctx, plane.Object{GVR: gvr, Namespace: namespace, Name: object.Key.Name})
		if err == nil {
			err = checkIsOfSetup(live)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}
