package kro

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func (r *resource) rowCategories() []string {
	if r.isManaged() {
		return []string{v1alpha1.CategoryManaged}
	}
	return nil
}

// isUnknown is false for another blueprint's kind, which has been checked itself.
func (c *sharedChild) isUnknown() bool {
	hasNames := len(knownkinds.Rules(c.gvk(), c.rowCategories()...)) > 0
	hasRow := hasNames || knownkinds.Find(c.gvk()) != nil || knownkinds.HoldsNoData(c.gvk())
	_, isInstance := c.kind.Schema.Properties["status"].Properties["composition"]
	return fate.IsCustom(c.gvk().Group) && !hasRow && !isInstance
}

// declaredNames are those of the author, or else those of the kind's row.
func (r *resource) declaredNames() []knownkinds.Rule {
	if r.Unique == nil {
		return r.withDataNames(knownkinds.Rules(r.gvk(), r.rowCategories()...))
	}
	return r.withDataNames(r.rulesFor(*r.Unique))
}

func (r *resource) rulesFor(paths []string) (rules []knownkinds.Rule) {
	for _, path := range paths {
		rules = append(rules, knownkinds.RulesFor(knownkinds.ParsePath(path), r.gvk(), r.rowCategories()...)...)
	}
	return rules
}

// fieldsOf returns the first of a rule's alternatives that the template sets.
func (c *sharedChild) fieldsOf(rule knownkinds.Rule) (found []textField) {
	key, value, _ := strings.Cut(rule.OnlyBeside, "=")
	for _, path := range rule.Fields {
		for _, f := range c.fields {
			if slices.Equal(f.steps, path) && f.beside[key] == value {
				found = append(found, f)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

func (f textField) isObjectName() bool { return slices.Equal(f.steps, []string{"metadata", "name"}) }

func (c *sharedChild) reservedFields() (all []textField) {
	for _, rule := range c.declaredNames() {
		all = append(all, c.fieldsOf(rule)...)
	}
	return slices.DeleteFunc(all, func(f textField) bool { return f.by == byAuthor || f.by == byKrop })
}

// fieldsToKeep are those that a suggested unique has to list, since it replaces the defaults.
func (c *sharedChild) fieldsToKeep() []textField {
	kept := c.reservedFields()
	for _, rule := range c.declaredNames() {
		if rule.EvenConstant {
			kept = append(kept, c.fieldsOf(rule)...)
		}
	}
	return kept
}

// reservedSources has the expressions for which no second consumer gets the same value, wherever a child uses them.
func (s *separation) reservedSources(reader *sharedChild) sets.Set[string] {
	sources := sets.New[string]()
	for _, c := range s.children {
		existsToo := c == reader || len(c.IncludeWhen) == 0 || slices.Equal(c.IncludeWhen, reader.IncludeWhen)
		// A name that is reserved within one cluster or region protects only what the same operator makes there.
		if c.isScoped && operatorOf(c.gvk().Group) != operatorOf(reader.gvk().Group) {
			continue
		}
		for _, f := range c.reserved {
			sources.Insert("${" + c.ID + "." + strings.ReplaceAll(f.path(), "[*]", "[0]") + "}")
			if existsToo {
				sources.Insert(f.source())
			}
		}
	}
	return sources
}

// operatorOf is the API group without the service, as in s3.services.k8s.aws.
func operatorOf(group string) string {
	if _, rest, _ := strings.Cut(group, "."); strings.Contains(rest, ".") {
		return rest
	}
	return group
}

// hasVaryingScope says whether the names of two consumers may be reserved in different places, and so be equal.
func (c *sharedChild) hasVaryingScope(rule knownkinds.Rule) bool {
	for _, place := range rule.Within {
		for _, f := range c.fields {
			isReference := slices.Equal(f.steps, place.Reference)
			isValue := slices.ContainsFunc(place.Value, func(path knownkinds.Path) bool { return slices.Equal(f.steps, path) })
			switch {
			case !isReference && !isValue:
			case f.by != byAuthor, isReference && c.literalMetadata("namespace") == "":
				return true
			}
		}
	}
	return rule.Managed
}
