package namespacesetup

import (
	"cmp"
	"maps"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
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

func hasSetup(program *engine.Program) bool {
	return program.UsesHost() && len(program.NamespaceLabels)+len(program.NamespaceObjects) > 0
}

func (s *content) hashOfNames() string {
	names := slices.Collect(maps.Keys(s.labels))
	for _, object := range s.objects {
		names = append(names, object.Key.GroupResource.String()+" "+object.Key.Name)
	}
	slices.Sort(names)
	return engine.HashOf(names)
}

// contentOf must be the same for all instances in a namespace, or they would overwrite each other. So of each blueprint, the newest
// revision among those instances counts, and of two blueprints the first by name.
func contentOf(of pass.Instance, namespace string, blueprints Blueprints) *content {
	own, host := of.Program, of.HostKey()
	place := Place{Consumer: of.Consumer, Host: host.Name, Name: namespace, Asker: of.Object.GetUID()}
	if !own.UsesHost() {
		return &content{}
	}
	// The preview of an edit has no revision.
	if newest := blueprints.NewestIn(own.Export, place); newest != nil && own.Revision != 0 && newest.Revision > own.Revision {
		own = newest
	}
	s := &content{
		labels: map[string]string{}, reservedLabels: map[string]string{}, reservedObjects: map[v1alpha1.ObjectKey]engine.Child{},
	}
	for _, program := range slices.Backward(append(blueprints.Siblings(own.Export), own)) {
		switch {
		case program.Export == own.Export:
			program = own
		case host.Name != "" && !slices.Contains(program.Hosts, host.Name): // any blueprint may still have instances on the administrator's host
			continue
		case program.Isolates:
			program = cmp.Or(blueprints.NewestIn(program.Export, place), program)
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
