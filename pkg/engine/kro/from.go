package kro

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func fromPath() *field.Path { return field.NewPath("spec", "schema", "from") }

// takenFields are the fields that schema.from takes from a resource's kind.
type takenFields struct {
	*kindfields.Taken
	passedSpec
	resource *resource
}

// takeFields adds the chosen fields to the spec and to their resource's template. It needs the kinds, and returns false if it
// is not known which fields there are.
func (c *compilation) takeFields() bool {
	s := c.spec.Schema
	from, path := s.From, fromPath()
	if from != nil && len(s.PreviousVersions) > 0 {
		// The agent compiles conversions too, and does not know the provider's kinds.
		c.reject(field.Forbidden(path, "an API with previousVersions has to declare its fields in schema.spec"))
		return false
	}
	if s.Kept != nil {
		c.takeKept()
		if s.Kept.ReadAs != nil {
			from, path = s.Kept.ReadAs.From, keptPath().Child("readAs", "from")
		}
	}
	if from == nil {
		return true
	}
	c.taken = c.take(from, path)
	if c.taken == nil {
		return false
	}
	if s.From != nil {
		c.fields.taken = &c.taken.Spec
		c.checkOwnFields()
	}
	c.passTaken()
	return true
}

// takeKept skips the fields of a resource that the rollback has removed, and those that its kind has lost. The check of edits reports
// their loss.
func (c *compilation) takeKept() {
	for i, fields := range c.spec.Schema.Kept.Fields {
		if fields.From == nil || c.resourceWith(fields.From.Resource) == nil {
			continue
		}
		if taken := c.take(remaining(fields.From, c.resourceWith(fields.From.Resource)), keptPath().Child("fields").Index(i).Child("from")); taken != nil {
			c.fields.kept = append(c.fields.kept, &taken.Spec)
		}
	}
}

// remaining leaves it to take to report a kind that can't be read.
func remaining(from *v1alpha1.KindFields, r *resource) *v1alpha1.KindFields {
	if r.kind == nil {
		return from
	}
	kind, err := kindfields.Of(r.kind.Schema)
	if err != nil {
		return from
	}
	return kind.Remaining(from)
}

func (c *compilation) resourceWith(id string) *resource {
	if i := slices.IndexFunc(c.resources, func(r *resource) bool { return r.ID == id }); i >= 0 {
		return c.resources[i]
	}
	return nil
}

// take returns nil if there are errors.
func (c *compilation) take(from *v1alpha1.KindFields, path *field.Path) *takenFields {
	r := c.resourceWith(from.Resource)
	if r == nil || r.ExternalRef != nil || r.isList() || !fate.IsCustom(r.gvk().Group) {
		c.reject(field.Invalid(path.Child("resource"), from.Resource, "expected the id of a resource with the template of a custom resource, and without forEach"))
		return nil
	}
	if r.kind == nil {
		return nil // reported already
	}
	kind, err := kindfields.Of(r.kind.Schema)
	if err != nil {
		c.reject(field.Invalid(path.Child("resource"), from.Resource, err.Error()))
		return nil
	}
	taken, errs := kind.Take(from, path)
	c.errs = append(c.errs, errs...)
	if taken == nil {
		return nil
	}
	eachSchema(&taken.Spec, adaptRules)
	if c.stage != Revision {
		c.checkChecksum(path.Child("checksum"), from.Checksum, taken.Checksum)
		if uses := (patternUses{}); !c.checkSchemaSize(path, uses.sizeOfSchema(&taken.Spec).with(uses.sizeOfSchema(&taken.Status), 0)) {
			return nil
		}
	}
	c.checkNamespacesOf(from, r, path.Child("namespaces"))
	return &takenFields{taken, passedSpec{kind: kind, isolates: from.Namespaces == v1alpha1.NamespacesIsolated}, r}
}

func (c *compilation) checkChecksum(path *field.Path, written, actual string) {
	switch {
	case actual == "", actual == written:
	case written == "":
		c.reject(field.Required(path, fmt.Sprintf("the chosen fields have subfields: set it to %s to publish all that they have now, or choose single ones", actual)))
	default:
		c.reject(field.Invalid(path, written, fmt.Sprintf("the chosen fields have other subfields now: set it to %s to publish them all, or list new ones in except", actual)))
	}
}

// immutableOnceSetRule is immutableRule for a field that may be set later.
const immutableOnceSetRule = "oldSelf == self"

// adaptRules leaves the rules whose cost krop cannot bound to the kind's API server. It uses the default limits, so that a revision has
// the same rules under any flags.
func adaptRules(schema *fieldSchema) {
	schema.XValidations = slices.DeleteFunc(schema.XValidations, func(rule fieldRule) bool {
		return len(new(compilation).ruleProblems(markersOfRule(rule))) > 0
	})
	for i, rule := range schema.XValidations {
		if rule.Rule == immutableRule { // unlike the marker immutable, the kind's rule allows to set the field later
			schema.XValidations[i].Rule = immutableOnceSetRule
		}
	}
}

// repeatsPerPattern is how many more uses of a pattern count as much as the first. Validation keeps one copy, and a value meets one
// use. Only the check of the definition compiles them all.
const repeatsPerPattern = 64

// patternUses counts the fields that have each pattern.
type patternUses map[string]int

func (uses patternUses) sizeOfSchema(schema *fieldSchema) schemaSize {
	size := schemaSize{bytes: schema.Size()}
	kindfields.Walk(schema, nil, func(s *fieldSchema, at knownkinds.Path) {
		size = size.with(schemaSize{fields: len(s.Properties)}, len(at)).with(uses.sizeOfChecks(s), 0)
	})
	return size
}

// sizeOfChecks counts the rules and patterns of one field.
func (uses patternUses) sizeOfChecks(s *fieldSchema) (size schemaSize) {
	if s.Pattern != "" && uses[s.Pattern]%repeatsPerPattern == 0 {
		size.states = engine.PatternStates(s.Pattern)
	}
	uses[s.Pattern]++
	for _, rule := range s.XValidations {
		length := len(rule.Rule) + len(rule.MessageExpression)
		rules, states := (&schemaSizer{longestRule: length}).ofMarkers(markersOfRule(rule), length)
		size = size.with(schemaSize{rules: rules, states: states}, 0)
	}
	alternatives := slices.Concat(s.AllOf, s.AnyOf, s.OneOf)
	if s.Not != nil {
		alternatives = append(alternatives, *s.Not)
	}
	for i := range alternatives {
		size.states = added(size.states, uses.sizeOfSchema(&alternatives[i]).states)
	}
	return size
}

const takenToo = "schema.from takes this field too"

func (c *compilation) checkOwnFields() {
	for name := range c.fields.fields {
		if _, isTaken := kindfields.Below(c.taken.Spec, name); isTaken {
			c.reject(field.Forbidden(child(field.NewPath("spec", "schema", "spec"), name), takenToo))
		}
	}
}

// withTaken returns the author's spec with the taken fields.
func withTaken(own, taken *fieldSchema) *fieldSchema {
	all := taken.DeepCopy()
	if all.Properties == nil {
		all.Properties = map[string]fieldSchema{}
	}
	maps.Copy(all.Properties, own.Properties)
	all.Required = slices.Concat(own.Required, all.Required)
	all.XValidations = slices.Concat(own.XValidations, all.XValidations) // errors name the author's by index
	return all
}
