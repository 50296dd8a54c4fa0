package kro

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

// Stage says which checks a blueprint has passed already. They are not repeated: lower limits or a stricter release must not take an
// API away from its instances.
type Stage int

const (
	// Submitted blueprints get all checks.
	Submitted Stage = iota
	// Admitted blueprints are stored, and are checked against kinds that may have changed since.
	Admitted
	// Revision is an admitted blueprint with the kinds that it was checked against. It only fails if no program can be made of it.
	Revision
)

// admit rejects what could be compiled, but is not allowed. A new check belongs here, unless no program can be made without it.
func (c *compilation) admit() {
	if c.stage != Submitted {
		return
	}
	c.checkPlural()
	c.checkRenames()
	for _, r := range c.resources {
		c.checkNaming(r)
		c.checkShared(r)
		c.checkExpose(r)
		c.checkUpdatePolicy(r)
		c.checkOwners(r)
		c.checkReachable(r)
		if r.object != nil && r.ExternalRef == nil && r.Produced == nil {
			c.checkMetadata(r, r.path.Child("template", "metadata"))
		}
	}
}

func (c *compilation) checkPlural() {
	if plural := c.spec.Schema.Plural; plural != "" {
		for _, message := range validation.IsDNS1035Label(plural) {
			c.reject(field.Invalid(field.NewPath("spec", "schema", "plural"), plural, message))
		}
	}
}

// checkRenames makes sure that the children of an id belong to one resource.
func (c *compilation) checkRenames() {
	owners := make(map[string]string, len(c.resources))
	for _, r := range c.resources {
		owners[r.ID] = r.ID
	}
	for _, r := range c.resources {
		switch path := r.path.Child("previousId"); {
		case r.PreviousID == "":
		case r.ExternalRef != nil:
			c.reject(field.Forbidden(path, c.about(r, "", "an externalRef is only read")))
		case !lowerCamel.MatchString(r.PreviousID) || len(r.PreviousID) > maxNames:
			c.reject(field.Invalid(path, r.PreviousID, fmt.Sprintf("expected lowerCamelCase of at most %d characters", maxNames)))
		case owners[r.PreviousID] != "":
			c.reject(field.Invalid(path, r.PreviousID, engine.IDInUse(owners[r.PreviousID])))
		default:
			owners[r.PreviousID] = r.ID
		}
	}
}
