package compose

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// This file decides which labels and objects an isolated namespace gets, and when. All instances in the namespace must arrive at the same,
// or they would overwrite each other. So only current revisions count, and of two blueprints the first by name.

// setupMemory is how long passes that create no child rely on an earlier look at the namespace.
const setupMemory = time.Minute

var errNameOfSetup = errors.New("the provider reserves this name for an object of the namespace: use another name")

// namespaceSetup is what an instance's isolated namespaces get.
type namespaceSetup struct {
	labels  map[string]string
	objects []engine.Child
	// reservedLabels and reservedObjects are those of all blueprints on the host. The keys of objects have no namespace.
	reservedLabels  map[string]string
	reservedObjects map[v1alpha1.ObjectKey]engine.Child

	mutex sync.Mutex
	// done has the result for each namespace that this work has set up.
	done map[string]error
}

// checkedNamespace is a namespace that was set up for a blueprint.
type checkedNamespace struct {
	host            v1alpha1.HostKey
	name, blueprint string
}

func (s *namespaceSetup) isEmpty() bool { return len(s.labels)+len(s.objects) == 0 }

// findSetup needs the instance's host, so it must follow the first plan.
func (w *work) findSetup() *namespaceSetup {
	own, host := w.request.Program, w.request.hostKey()
	if !own.UsesHost() {
		return &namespaceSetup{}
	}
	s := &namespaceSetup{
		labels: map[string]string{}, reservedLabels: map[string]string{}, reservedObjects: map[v1alpha1.ObjectKey]engine.Child{}, done: map[string]error{},
	}
	for _, program := range slices.Backward(append(w.composer.Fleet.Siblings(own.Export), own)) {
		switch {
		case program.Export == own.Export && program.Revision > own.Revision:
			own = program
		case program.Export == own.Export:
			program = own
		case host.Name != "" && !slices.Contains(program.Hosts, host.Name): // any blueprint may still have instances on the administrator's host
			continue
		}
		maps.Copy(s.reservedLabels, program.NamespaceLabels)
		for _, object := range program.NamespaceObjects {
			s.reservedObjects[object.Key] = object
		}
	}
	for key := range own.NamespaceLabels {
		s.labels[key] = s.reservedLabels[key]
	}
	for _, object := range own.NamespaceObjects {
		s.objects = append(s.objects, s.reservedObjects[object.Key])
	}
	return s
}

// isolatedNamespaceOf is the isolated namespace that a child is, or is in; empty if there is none.
func isolatedNamespaceOf(child v1alpha1.ObjectKey) string {
	name := child.Namespace
	if child.GroupResource == namespaces {
		name = child.Name
	}
	if child.Target != v1alpha1.TargetHost || !engine.IsIsolatedNamespace(name) {
		return ""
	}
	return name
}

// protectSetup keeps new children from the names of the namespace's objects, and a Namespace that is a child from changing its labels.
func (w *work) protectSetup(plan *engine.Plan) {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if isolatedNamespaceOf(child.Key) == "" {
				continue
			}
			name := child.Key
			name.Namespace = ""
			if _, isReserved := w.setup().reservedObjects[name]; isReserved && child.Observed == nil && w.child(child.Key).err == nil {
				w.child(child.Key).err = errNameOfSetup
			}
			if name.GroupResource == namespaces {
				child.Object.SetLabels(w.setup().overriding(child.Object.GetLabels()))
			}
		}
	}
}

func (s *namespaceSetup) overriding(labels map[string]string) map[string]string {
	for key := range labels {
		if value, isReserved := s.reservedLabels[key]; isReserved {
			labels[key] = value
		}
	}
	return labels
}

func (w *work) namespacesToSetUp(plan *engine.Plan) []string {
	if !w.request.Program.Isolates || w.setup().isEmpty() {
		return nil
	}
	return w.isolatedNamespaces(plan)
}

// isolatedNamespaces include the instance's own, where Operations write even if no child is in it.
func (w *work) isolatedNamespaces(plan *engine.Plan) []string {
	names := sets.New(plan.HostNamespaces...)
	names.Insert(w.request.isolation().Namespace(w.request.Instance.GetNamespace()))
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			names.Insert(isolatedNamespaceOf(child.Key))
		}
	}
	return sets.List(names.Delete(""))
}

// refreshSetup is setUp, unless another pass has just done the same.
func (w *work) refreshSetup(ctx context.Context, name string) error {
	last := checkedNamespace{w.request.hostKey(), name, w.request.Program.Blueprint}
	hash := engine.HashOf(w.setup().labels) + engine.HashOf(w.setup().objects)
	if known, _ := w.composer.setups.Get(last); known == hash {
		return nil
	}
	w.composer.setups.Remove(last)
	err := w.setUp(ctx, name)
	if err == nil {
		w.composer.setups.Add(last, hash, setupMemory)
	}
	return err
}

// setUp gives a namespace its labels and objects, once for each work. The dry run of a move checks their names. It may be called in parallel.
func (w *work) setUp(ctx context.Context, name string) error {
	if w.dryRun && w.move == nil || name == "" || w.setup().isEmpty() {
		return nil
	}
	s := w.setup()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	switch _, isDone := s.done[name]; {
	case isDone:
	case w.dryRun:
		return w.checkSetupNames(ctx, name)
	default:
		s.done[name] = w.writeSetup(ctx, name)
	}
	return s.done[name]
}
