package knownkinds

import "slices"

// Reserved is a rule as it applies to one resource of a blueprint.
type Reserved struct {
	Rule
	// Sources has what is known about the rule's fields.
	Sources map[string]Source
	// IsAnswered says that there is no template, so the author's constants have to be found in a function's answer.
	IsAnswered bool
}

// HasFieldsOf says whether two rules are about the same name.
func (r Reserved) HasFieldsOf(other Reserved) bool {
	return r.Of == other.Of && r.OnlyBeside == other.OnlyBeside && slices.EqualFunc(r.Fields, other.Fields, slices.Equal)
}

// Source is what a template says about the values of a field.
type Source struct {
	// IsConstant says that the author has chosen all values, and Constants has some that the author has chosen. They are not reserved.
	IsConstant bool
	Constants  []string
	// IsHashed says that krop makes each value unique.
	IsHashed bool
	// Inputs are the instance's fields that the values are made from.
	Inputs []string
}
