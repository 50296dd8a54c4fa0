package kro

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// openNamespaces warns of the fields about namespaces that krop passes on as consumers write them, such as targetNamespace. The
// namespaces of references have a warning of their own, since krop can rewrite those.
type openNamespaces struct{ *separation }

// openNamespace is one such field of a child.
type openNamespace struct {
	textField
	// place is where the blueprint has it.
	place, remedy string
}

func (o openNamespaces) warnings() (warnings []engine.Warning) {
	for _, c := range o.children {
		if !c.Shared {
			warnings = append(warnings, o.warningsOf(c)...)
		}
	}
	return warnings
}

// warningsOf has one for each field. The last one that maxNameWarnings allows is about all the rest.
func (o openNamespaces) warningsOf(c *sharedChild) (warnings []engine.Warning) {
	open := o.takenBy(c)
	open = append(open, o.writtenIn(c, open)...)
	slices.SortStableFunc(open, func(a, b openNamespace) int { return cmp.Compare(len(a.steps), len(b.steps)) })
	for i, first := range open[:min(len(open), maxNameWarnings)] {
		fields := []textField{first.textField}
		if i == maxNameWarnings-1 {
			for _, other := range open[maxNameWarnings:] {
				fields = append(fields, other.textField)
			}
		}
		warnings = append(warnings, engine.Warning{Field: first.place, Fault: c.leak("namespace", pathsOfFields(fields)...), Message: o.about(c.resource, "", fmt.Sprintf(
			"consumers choose %s, and so can reach a namespace of yours or of another consumer: %s%s", listOfFields(fields), first.remedy, orShare))})
	}
	return warnings
}

// takenBy returns the fields that schema.from passes on. It reads the schema, since the strings of a child are bounded, and lack switches.
func (o openNamespaces) takenBy(c *sharedChild) (open []openNamespace) {
	taken := o.taken
	if taken == nil || taken.resource != c.resource || c.Target != v1alpha1.TargetHost {
		return nil
	}
	for _, field := range taken.kind.NamespaceFields(taken.Taken) {
		f := textField{steps: slices.Concat(taken.kind.Root, field.At[1:])}
		if !taken.passesOn(field.At) && !taken.passesPartOf(field.At) {
			continue
		}
		if c.isIdentity(f) {
			continue
		}
		open = append(open, openNamespace{f, taken.placeOf(field.At).String(), o.remedyOfTaken(f, field.IsRequired)})
	}
	return open
}

// remedyOfTaken follows schema.from: a template may replace a field that consumers set by an expression, but not by a literal.
func (o openNamespaces) remedyOfTaken(f textField, isRequired bool) string {
	const leaveOut = "leave it out of spec.schema.from"
	list := slices.Index(f.steps, knownkinds.EachItem)
	switch {
	case list >= 0 && isRequired:
		return fmt.Sprintf("write %s in the template, by an expression that maps the consumer's list and replaces this field", knownkinds.Path(f.steps[:list]))
	case list >= 0:
		return leaveOut + ", by naming it in except"
	case !o.hasOwnNamespaceFor(f):
		return leaveOut + ". If the kind needs it, then give it a value in the template"
	case isRequired:
		return o.toSet(f)
	default:
		return leaveOut + ", or " + o.toSet(f)
	}
}

// writtenIn returns the fields that the author's own expressions fill from consumers' values, apart from the taken ones.
func (o openNamespaces) writtenIn(c *sharedChild, taken []openNamespace) (open []openNamespace) {
	seen := sets.New[string]()
	for _, field := range taken {
		seen.Insert(field.path())
	}
	for _, f := range c.fields {
		whole := textField{steps: o.fieldAround(c, f)}
		if whole.steps == nil || seen.Has(whole.path()) || o.isInstancesOwn(c, f) {
			continue
		}
		// sharedSelectors judges these, and knows that one term with a hash confines all others.
		if whole.key(0).EndIn("selector") && !whole.isInSection() {
			continue
		}
		seen.Insert(whole.path())
		open = append(open, openNamespace{whole, below(c.body(), f.at).String(), o.toSet(whole)})
	}
	return open
}

// fieldAround returns the steps to the field about namespaces that a consumer's string is, or is in; nil if there is none.
func (o openNamespaces) fieldAround(c *sharedChild, f textField) []string {
	isOperatorsField := c.Target == v1alpha1.TargetHost && fate.IsCustom(c.gvk().Group) && f.steps[0] != "metadata"
	if f.by != byConsumer || !isOperatorsField || c.isIdentity(f) {
		return nil
	}
	way := textField{schema: c.kind.Schema}
	for i, step := range f.steps {
		way = way.into(step)
		if way.isPayload() || !knownkinds.IsAboutNamespaces(step, nil) {
			continue
		}
		if i < len(f.steps)-1 {
			return way.steps
		}
		if knownkinds.IsAboutNamespaces(step, f.keysBeside()) && !c.isChosenNamespace(f) {
			return way.steps
		}
	}
	return nil
}

// isInstancesOwn says whether a field has the child's own namespace, or one that the instance creates.
func (o openNamespaces) isInstancesOwn(c *sharedChild, f textField) bool {
	isNamespace := func(other *resource) bool {
		return other != nil && other.gvk().GroupKind().String() == "Namespace" && other.ExternalRef == nil
	}
	if isNamespace(o.readSibling(c, f)) {
		return true
	}
	// With isolation, the written name is not the one on the host.
	isWritten := f.text == c.writtenName().namespace || slices.ContainsFunc(o.byName[f.text], isNamespace)
	return isWritten && !o.graph.isolates
}

// hasOwnNamespaceFor says whether the field takes one namespace, and the consumer has one of its own on the host.
func (o openNamespaces) hasOwnNamespaceFor(f textField) bool {
	return o.graph.isolates && f.key(0).Without("name").Last() == "namespace"
}

// toSet says what the template can have in place of the consumer's value.
func (o openNamespaces) toSet(f textField) string {
	if o.hasOwnNamespaceFor(f) {
		return "set it to ${schema.metadata.namespace} in the template"
	}
	return "give it a value in the template that consumers do not choose"
}
