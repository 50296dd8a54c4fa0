package kro

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
	apiservercel "k8s.io/apiserver/pkg/cel"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// passTaken writes an expression for each taken field into the template, so that all checks of templates see them.
func (c *compilation) passTaken() {
	t := c.taken
	whole := passedField{taken: t.Spec, original: t.kind.Spec, steps: []string{"spec"}, spelledOut: true}
	if len(t.kind.Root) == 0 {
		c.passFields(t.resource.object, whole)
	} else {
		c.passField(t.resource.object, whole)
	}
	for _, path := range t.Unmet {
		// checkRequired reports those in the objects that the template spells out.
		if t.passes(path) {
			c.reject(field.Required(t.placeOf(path), c.about(t.resource, "", t.resource.gvk().Kind+" requires it")))
		}
	}
}

// passedField is a field of the instance on its way into the template.
type passedField struct {
	taken, original fieldSchema
	// steps lead to it in the instance.
	steps []string
	// spelledOut says that the child has this object even if the instance lacks it.
	spelledOut bool
}

func (c *compilation) passFields(object map[string]any, of passedField) {
	for _, name := range slices.Sorted(maps.Keys(of.taken.Properties)) {
		f := passedField{taken: of.taken.Properties[name], original: of.original.Properties[name], steps: append(slices.Clip(of.steps), name)}
		isNeeded := slices.Contains(of.original.Required, name) && f.original.Default == nil
		f.spelledOut = isNeeded && !slices.Contains(of.taken.Required, name)
		c.passField(object, f)
	}
}

func (c *compilation) passField(parent map[string]any, f passedField) {
	name, hasFields := f.steps[len(f.steps)-1], f.taken.Type == "object" && !takesAnyField(f.taken)
	if parent[name] == nil && hasFields && f.spelledOut {
		parent[name] = map[string]any{}
	}
	object, isObject := parent[name].(map[string]any)
	text, _ := parent[name].(string)
	switch r := c.taken.resource; {
	case parent[name] == nil:
		expression := optionalRead(f.steps)
		parent[name], r.passed = "${"+expression+"}", append(r.passed, expression)
		c.taken.passed = append(c.taken.passed, f.steps)
	case isObject && hasFields:
		mayVanish := !f.spelledOut && readsOptional(r, object)
		c.passFields(object, f)
		if mayVanish {
			c.taken.vanishing = append(c.taken.vanishing, f.steps)
		}
	case !strings.Contains(text, "${"): // with an expression, the author passes the value on
		c.reject(field.Forbidden(c.taken.placeOf(f.steps), c.about(r, "",
			"schema.from lets consumers set this field: remove it here or there, or list it in schema.from.except")))
	}
}

// optionalRead is an expression for a field of the instance that omits its place if the field is absent.
func optionalRead(steps []string) string {
	selected, indexed, isSelectable := "schema", "dyn(schema)", true
	for _, name := range steps {
		escaped, ok := apiservercel.Escape(name)
		if !ok {
			escaped, isSelectable = strings.ReplaceAll(name, "__", "__underscores__"), false
		}
		selected, indexed = selected+".?"+escaped, indexed+fmt.Sprintf("[?%q]", escaped)
	}
	if isSelectable {
		return selected
	}
	return indexed
}

// passes says whether a field of the instance is inside a value that passTaken passes on as a whole.
func (t *takenFields) passes(path knownkinds.Path) bool {
	for end := range path {
		if slices.Contains(t.resource.passed, optionalRead(path[:end])) {
			return true
		}
	}
	return false
}

// placeOf returns where a field of the instance's spec is in the blueprint.
func (t *takenFields) placeOf(path knownkinds.Path) *field.Path {
	return t.resource.body().Child(slices.Concat(t.kind.Root, path[1:]).String())
}
