package kro

import (
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

const variableRole = "variable"

// expandVariables replaces the spec by one without variables, which has to be within the limits too.
func (c *compilation) expandVariables() bool {
	if len(c.spec.Variables) == 0 {
		return true
	}
	expanded, defined, errs := variables.Expand(&c.spec)
	if c.errs = append(c.errs, errs...); len(errs) > 0 {
		return false
	}
	c.spec, c.variables = *expanded, defined
	for i, r := range c.resources {
		r.Resource = c.spec.Resources[i]
	}
	return c.stage != Submitted || c.checkExpandedSize()
}

func (c *compilation) checkExpandedSize() bool {
	raw, _ := json.Marshal(c.spec) // checkExpressions reports what isn't JSON
	if c.within(field.NewPath("spec"), budget.BlueprintBytes, len(raw)) && c.checkExpressions() {
		return true
	}
	for _, err := range c.errs {
		err.Detail = "with the values of its variables, " + err.Detail
	}
	return false
}

// expandedResources is engine.Program.Expanded.
func (c *compilation) expandedResources() []v1alpha1.Resource {
	if len(c.variables) == 0 {
		return nil
	}
	return c.spec.Resources
}

// checkVariables reports each error once, where it is written. That includes variables that nothing reads.
func (x *checker) checkVariables() bool {
	if x.stage != Submitted {
		return true
	}
	broken := sets.New[string]()
	for _, variable := range x.variables {
		if broken.HasAny(variable.Reads...) {
			broken.Insert(variable.Name)
			continue
		}
		before := len(x.errs)
		for _, text := range variable.Texts {
			x.compileText(site{path: text.Path, env: x.env, role: variableRole}, text.Value)
		}
		if len(x.errs) > before {
			broken.Insert(variable.Name)
		}
	}
	return len(broken) == 0
}

// mayBeInTemplate says whether the expression is in a template, or in a variable that one may read.
func (s site) mayBeInTemplate() bool { return s.role == "" || s.role == variableRole }

// variableHint is for an unknown name.
func (x *checker) variableHint(name string) string {
	switch {
	case name == variables.Root:
		return ": declare the variable in spec.variables"
	case slices.ContainsFunc(x.variables, func(v variables.Variable) bool { return v.Name == name }):
		return ": to read the variable, write variables." + name
	default:
		return ""
	}
}
