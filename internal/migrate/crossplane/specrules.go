package crossplane

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	apiservercel "k8s.io/apiserver/pkg/cel"
)

// specRules converts what is said of the instance and of its spec as a whole. Crossplane ignores all other keywords there.
func (b *builder) specRules(at string, root *openAPI) []apiextensionsv1.ValidationRule {
	object, spec := b.definition.object, root.Properties["spec"]
	rules := slices.Clone(spec.XValidations)
	for i, rule := range root.XValidations {
		if moved, ok := movedToSpec(rule); ok {
			rules = append(rules, moved)
		} else {
			b.note(object, fmt.Sprintf("%s.x-kubernetes-validations[%d]", at, i), "this rule reads more than the spec: move it to a ValidatingAdmissionPolicy")
		}
	}
	if rule, ok := exactlyOne(spec.OneOf); ok {
		rules = append(rules, rule)
	} else if len(spec.OneOf) > 0 {
		b.note(object, at+".properties.spec.oneOf", "this is not checked: write it as a rule in spec.schema.validations")
	}
	if keepsUnknown(&spec) {
		b.note(object, at+".properties.spec", "the spec only has the fields that the blueprint lists: add those that your users set")
	}
	if longest := root.Properties["metadata"].Properties["name"].MaxLength; longest != nil && *longest < int64(validation.DNS1123LabelMaxLength) {
		b.note(object, at+".properties.metadata", "the length of names is not checked: set maxLength in spec.schema.metadata.validation.name")
	}
	return rules
}

// textOrSelf matches a string of CEL, or a use of self or oldSelf.
var textOrSelf = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|has\((?:self|oldSelf)\.spec\)|\.?\b(?:self|oldSelf)\b(?:\.spec\b)?`)

// movedToSpec rewrites a rule on the whole object. It is not ok if that reads anything but the spec.
func movedToSpec(rule apiextensionsv1.ValidationRule) (_ apiextensionsv1.ValidationRule, ok bool) {
	ok = true
	rewrite := func(match string) string {
		switch match {
		case "has(self.spec)", "has(oldSelf.spec)":
			return "true"
		case "self.spec", "oldSelf.spec":
			return strings.TrimSuffix(match, ".spec")
		case "self", "oldSelf":
			ok = false
		}
		return match
	}
	rule.Rule = textOrSelf.ReplaceAllStringFunc(rule.Rule, rewrite)
	rule.MessageExpression = textOrSelf.ReplaceAllStringFunc(rule.MessageExpression, rewrite)
	if !strings.HasPrefix(rule.FieldPath, ".spec") {
		rule.FieldPath = ""
	}
	rule.FieldPath = strings.TrimPrefix(rule.FieldPath, ".spec")
	return rule, ok
}

// exactlyOne is the rule for a oneOf whose alternatives only require fields.
func exactlyOne(alternatives []openAPI) (_ apiextensionsv1.ValidationRule, ok bool) {
	var tests, names []string
	for _, alternative := range alternatives {
		if len(alternative.Required) == 0 || !reflect.DeepEqual(alternative, openAPI{Required: alternative.Required}) {
			return apiextensionsv1.ValidationRule{}, false
		}
		var all []string
		for _, name := range alternative.Required {
			escaped, readable := apiservercel.Escape(name)
			if !readable {
				return apiextensionsv1.ValidationRule{}, false
			}
			all = append(all, "has(self."+escaped+")")
		}
		tests, names = append(tests, strings.Join(all, " && ")), append(names, strings.Join(alternative.Required, " with "))
	}
	return apiextensionsv1.ValidationRule{
		Rule: "[" + strings.Join(tests, ", ") + "].exists_one(x, x)", Message: "set exactly one of " + strings.Join(names, ", "),
	}, len(tests) > 0
}
