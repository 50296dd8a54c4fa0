package kro

import (
	"cmp"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// checkNaming rejects a naming that would have no effect, or leave no room for the hash.
func (c *compilation) checkNaming(r *resource) {
	if r.Naming == nil {
		return
	}
	path, how := r.path.Child("naming"), *r.Naming
	length := cmp.Or(int(how.MaxLength), validation.DNS1123LabelMaxLength)
	switch {
	case r.ExternalRef != nil:
		c.reject(field.Forbidden(path, c.about(r, "", "an externalRef is only read")))
	case r.Target == v1alpha1.TargetConsumer:
		c.reject(field.Forbidden(path, c.about(r, "", "in a consumer's workspace, children always have the names in the template")))
	case how.Exact && (how.Prefix != "" || how.MaxLength != 0):
		c.reject(field.Forbidden(path.Child("exact"), c.about(r, "", "an exact name has neither prefix nor maxLength")))
	case !how.Exact && !engine.FitsName(how.Prefix, length):
		c.reject(field.Invalid(path.Child("prefix"), how.Prefix, c.about(r, "", fmt.Sprintf("names of %d characters have no room for this prefix and a hash", length))))
	}
}

// openToAdoption finds the resources on a shared plane whose names consumers can choose, if krop may adopt an object of that name: they
// could take any object that no instance owns.
func (s *separation) openToAdoption() (warnings []engine.Warning) {
	for _, c := range s.children {
		if c.ConflictPolicy != v1alpha1.ConflictAdopt || c.isolated || c.Shared {
			continue
		}
		r, kind := c.resource, c.gvk().Kind
		isChosen := s.ofField(s.graph.nodeOf(r), pathWords(namePath)) == byConsumer && !c.hasOwnNamespace
		switch name := c.writtenName().name; {
		case s.isComposed(r):
			warnings = append(warnings, engine.Warning{Field: r.path.Child("conflictPolicy").String(), Message: s.about(r, "", fmt.Sprintf(
				"if a function takes names from the instance's spec, consumers can adopt any %s there that no instance owns", kind))})
		case r.Naming == nil || !r.Naming.Exact:
		case r.Produced != nil:
			warnings = append(warnings, engine.Warning{Field: r.path.Child("naming", "exact").String(), Message: s.about(r, "", fmt.Sprintf(
				"if a function takes names from the instance, consumers can adopt any %s there that no instance owns", kind))})
		case isChosen:
			warnings = append(warnings, s.adoptionWarning(r, r.leak("adoption")))
		case strings.Contains(name, "schema.") && !strings.Contains(name, v1alpha1.AnnotationConsumerCluster): // nobody can choose that id
			warnings = append(warnings, s.adoptionWarning(r, nil))
		}
	}
	return warnings
}

func (s *separation) adoptionWarning(r *resource, fault *engine.Fault) engine.Warning {
	return engine.Warning{Field: r.body().Child("metadata", "name").String(), Fault: fault, Message: s.about(r, "", fmt.Sprintf(
		"consumers can choose this name, and so adopt any %s there that no instance owns: add the id of their workspace to the name, as ${schema.metadata.annotations[%q]}%s",
		r.gvk().Kind, v1alpha1.AnnotationConsumerCluster, orShare))}
}
