package namespacesetup

import (
	"maps"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// content is what an instance's isolated namespaces get.
type content struct {
	labels  map[string]string
	objects []engine.Child
	// reservedLabels and reservedObjects are those of all blueprints on the host. The keys of objects have no namespace.
	reservedLabels  map[string]string
	reservedObjects map[v1alpha1.ObjectKey]engine.Child
}

func (s *content) isEmpty() bool { return len(s.labels)+len(s.objects) == 0 }

func (s *content) hashOfNames() string {
	names := slices.Collect(maps.Keys(s.labels))
	for _, object := range s.objects {
		names = append(names, object.Key.GroupResource.String()+" "+object.Key.Name)
	}
	slices.Sort(names)
	return engine.HashOf(names)
}

// contentOf must be the same for all instances in a namespace, or they would overwrite each other. So only current revisions count, and
// of two blueprints the first by name.
func contentOf(own *engine.Program, host v1alpha1.HostKey, blueprints Blueprints) *content {
	if !own.UsesHost() {
		return &content{}
	}
	s := &content{
		labels: map[string]string{}, reservedLabels: map[string]string{}, reservedObjects: map[v1alpha1.ObjectKey]engine.Child{},
	}
	for _, program := range slices.Backward(append(blueprints.Siblings(own.Export), own)) {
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

func (s *content) overriding(labels map[string]string) map[string]string {
	for key := range labels {
		if value, isReserved := s.reservedLabels[key]; isReserved {
			labels[key] = value
		}
	}
	return labels
}
