package kro

import (
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// orShare ends the message of a leak.
const orShare = ". If that is meant, set shared: true on this resource"

// fault is a certain mistake in a resource. fields are those of its object that the check has found.
func (r *resource) fault(check string, fields ...string) *engine.Fault {
	fault := &engine.Fault{IDs: []string{r.ID, r.PreviousID}, Subjects: []string{check}}
	for _, field := range fields {
		fault.Subjects = append(fault.Subjects, check+" "+field)
	}
	return fault
}

// leak is a fault by which one consumer can reach another's objects.
func (r *resource) leak(check string, fields ...string) *engine.Fault {
	fault := r.fault(check, fields...)
	fault.IsLeak = true
	return fault
}

// chosenPlaces finds the children that consumers can put into any namespace of a shared plane.
func (s *separation) chosenPlaces() (warnings []engine.Warning) {
	for _, c := range s.children {
		if !c.kind.Namespaced || c.isolated || c.Shared {
			continue
		}
		if s.ofField(s.graph.nodeOf(c.resource), pathWords(namespacePath)) != byConsumer || s.createsNamespaceOf(c) {
			continue
		}
		remedy := "write a constant"
		if c.Target == v1alpha1.TargetHost {
			remedy = "set spec.hosts.namespaces: Isolated"
		}
		warnings = append(warnings, engine.Warning{Field: c.body().Child("metadata", "namespace").String(), Fault: c.leak("place"), Message: s.about(c.resource, "", fmt.Sprintf(
			"consumers choose this namespace, and so can put the object into any namespace of the %s plane: %s%s", c.Target, remedy, orShare))})
	}
	return warnings
}

// createsNamespaceOf says whether a child's namespace is another child with an exact name. An order for one that exists is rejected.
func (s *separation) createsNamespaceOf(c *sharedChild) bool {
	written := c.writtenName().namespace
	return slices.ContainsFunc(s.children, func(other *sharedChild) bool {
		isCreated := other.isNamespace() && other.Target == c.Target && other.ConflictPolicy != v1alpha1.ConflictAdopt
		if !isCreated || !s.graph.nodeOf(other.resource).HasExactNames() {
			return false
		}
		isRepeated := written == other.writtenName().name && len(other.IncludeWhen) == 0
		return isRepeated || written == other.finalName()
	})
}
