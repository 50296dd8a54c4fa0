package kindfields

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// cutter is one run of Take.
type cutter struct {
	errs  field.ErrorList
	unmet []knownkinds.Path
	// named are the fields that the chosen paths lead through.
	named []string
}

func (c *cutter) reject(about *choice, message string) {
	c.errs = append(c.errs, field.Invalid(about.at, about.text, message))
}

// cut returns the chosen part of a schema, and says whether that is all of it. It may change the schema.
func (c *cutter) cut(of Schema, chosen *choice, at knownkinds.Path) (_ Schema, isIntact bool) {
	kept, intact := map[string]Schema{}, sets.New[string]()
	if chosen.whole {
		maps.Copy(kept, of.Properties)
		intact = sets.KeySet(kept)
	}
	for _, name := range slices.Sorted(maps.Keys(chosen.below)) {
		next := chosen.below[name]
		if problem := stepProblem(of, chosen, name); problem != "" {
			c.reject(next, fmt.Sprintf("%s %s", at, problem))
			continue
		}
		delete(kept, name)
		intact.Delete(name)
		if next.leftOut {
			continue
		}
		if chosen.whole {
			next.whole = true
		} else {
			c.named = append(c.named, into(at, name).String())
		}
		below, _ := Below(of, name)
		kept[name], isIntact = c.cut(below, next, into(at, name))
		if name == knownkinds.EachItem {
			return withElements(of, kept[name], isIntact), isIntact
		}
		if isIntact {
			intact.Insert(name)
		}
	}
	isClosed := len(of.Properties) > 0 && !keepsUnknown(of)
	if len(intact) == len(of.Properties) && (chosen.whole || isClosed) {
		return of, true
	}
	return c.withFields(of, kept, intact, at), false
}

// stepProblem says why a path cannot continue with a name.
func stepProblem(of Schema, chosen *choice, name string) string {
	_, exists := Below(of, name)
	_, isDeclared := of.Properties[name]
	switch isEach := name == knownkinds.EachItem; {
	case !exists && of.Items != nil:
		return "is a list: put [*] after its name"
	case !exists && len(of.Properties) == 0:
		return "has no fields"
	case !exists:
		return fmt.Sprintf("has no field %q, expected one of %s", name, strings.Join(slices.Sorted(maps.Keys(of.Properties)), ", "))
	case isEach && chosen.below[name].leftOut:
		return "would be empty: leave out the field itself"
	case isEach && len(chosen.below) > 1:
		return "cannot have both [*] and single keys"
	case chosen.whole && !isEach && !isDeclared:
		return "is chosen with any keys: choose single keys instead"
	default:
		return ""
	}
}

// withElements returns a list or a map with a part of each element.
func withElements(of, element Schema, isIntact bool) Schema {
	if isIntact {
		return of
	}
	*elementsOf(of) = element
	part := Schema{
		Nullable: of.Nullable, XMapType: of.XMapType,
		Type: of.Type, Description: of.Description, Items: of.Items, AdditionalProperties: of.AdditionalProperties,
		MinItems: of.MinItems, MaxItems: of.MaxItems, MinProperties: of.MinProperties, MaxProperties: of.MaxProperties,
	}
	if len(of.XListMapKeys) > 0 && sets.KeySet(element.Properties).HasAll(of.XListMapKeys...) {
		part.XListType, part.XListMapKeys = of.XListType, of.XListMapKeys
	}
	return part
}

// withFields returns an object with some of its fields. What the kind says of the object as a whole, such as a default or oneOf, is left
// to the kind's API server, which also sees the template's fields.
func (c *cutter) withFields(of Schema, kept map[string]Schema, intact sets.Set[string], at knownkinds.Path) Schema {
	part := Schema{Type: "object", Description: of.Description, Properties: kept, Nullable: of.Nullable, XMapType: of.XMapType}
	if len(of.Properties) > 0 { // the rules of a map don't fit an object
		part.XValidations = rulesAbout(intact, of.XValidations)
	}
	for _, name := range of.Required {
		below, isKept := kept[name]
		switch {
		case intact.Has(name):
			part.Required = append(part.Required, name)
		case of.Properties[name].Default != nil:
		case !isKept:
			c.unmet = append(c.unmet, into(at, name))
		case len(below.Required) > 0, elementsOf(below) != nil:
			part.Required = append(part.Required, name)
		}
	}
	return part
}
