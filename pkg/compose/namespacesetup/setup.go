// Package namespacesetup creates a consumer's isolated namespaces on a host, and gives them the provider's labels and objects. These are
// no children: all instances in a namespace share them.
package namespacesetup

import (
	"context"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/storage/consumerpaths"
)

// Blueprints knows the blueprints that share namespaces.
type Blueprints interface {
	// Siblings are the current revisions of all blueprints in the export's workspace, in the order of their names.
	Siblings(export v1alpha1.ExportKey) []*engine.Program
	// NewestIn is the newest revision among the other instances of an export that use a namespace; nil if there are none.
	NewestIn(export v1alpha1.ExportKey, namespace Place) *engine.Program
}

// Place is a consumer's isolated namespace on a host.
type Place struct {
	Consumer   logicalcluster.Name
	Host, Name string
	// Asker is the instance whose pass asks. It may be about to get another revision.
	Asker types.UID
}

// Setup serves one pass of one instance. Its methods need the instance's host, so they must follow the first plan. Safe for concurrent use.
type Setup struct {
	planes     plane.Planes
	blueprints Blueprints
	recent     *Recent
	paths      *consumerpaths.Directory

	// contents has the *content of each namespace.
	contents sync.Map

	mutex sync.Mutex
	// done has the result for each namespace that this pass has set up.
	done map[string]error
}

// New begins a pass. It makes no call. paths may be nil.
func New(planes plane.Planes, blueprints Blueprints, recent *Recent, paths *consumerpaths.Directory) *Setup {
	return &Setup{planes: planes, blueprints: blueprints, recent: recent, paths: paths, done: map[string]error{}}
}

func (s *Setup) wanted(of pass.Instance, namespace string) *content {
	known, isKnown := s.contents.Load(namespace)
	if !isKnown {
		known, _ = s.contents.LoadOrStore(namespace, contentOf(of, namespace, s.blueprints))
	}
	return known.(*content)
}

// IsEmpty says whether the instance's revision gives its namespaces neither labels nor objects.
func (s *Setup) IsEmpty(of pass.Instance) bool { return !hasSetup(of.Program) }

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
			if _, isReserved := s.wanted(of, NamespaceOf(child.Key)).reservedObjects[name]; isReserved && child.Observed == nil {
				colliding = append(colliding, child.Key)
			}
			if name.GroupResource == pass.Namespaces {
				child.Object.SetLabels(s.wanted(of, child.Key.Name).overriding(child.Object.GetLabels()))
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
	for _, object := range s.wanted(of, namespace).objects {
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
