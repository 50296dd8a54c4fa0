package crossplane

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// enforced says that instances have no choice: Crossplane ignores what they ask for.
func (a *API) enforced() bool { return a.definition.Spec.EnforcedCompositionRef.Name != "" }

func (a *API) compositionNames() (names []string) {
	for _, c := range a.compositions {
		names = append(names, c.object.GetName())
	}
	return names
}

// selectorField is the field of the spec that chooses among several Compositions. It stores the default in each instance, which so
// keeps its Composition when the default changes.
func (b *builder) selectorField() tree {
	var m markerList
	if standard := b.definition.Spec.DefaultCompositionRef.Name; slices.Contains(b.compositionNames(), standard) {
		m.text("default", standard)
	}
	m.text("enum", strings.Join(b.compositionNames(), ","))
	m.text("description", "Selects the implementation, unless compositionRef or compositionSelector does.")
	return m.on("string")
}

// chosen is an expression for the name of the Composition that a spec selects; empty if it selects none. It is valid in blueprints and
// in validation rules.
func (a *API) chosen(spec string) string {
	own, guard := spec, ""
	if a.scope() != v1alpha1.CompositeLegacyCluster {
		own = spec + ".crossplane"
		guard = "has(" + own + ") && "
	}
	otherwise := strconv.Quote(a.compositions[0].object.GetName())
	if a.selector != "" {
		otherwise = fmt.Sprintf(`has(%[1]s) ? %[1]s : ""`, spec+"."+a.selector)
	}
	return fmt.Sprintf("(%[1]shas(%[2]s.compositionRef) ? %[2]s.compositionRef.name : %[1]shas(%[2]s.compositionSelector) ? (%[3]s) : %[4]s)",
		guard, own, a.matching(own+".compositionSelector.matchLabels"), otherwise)
}

// matching is an expression for the first Composition that has all wanted labels. Crossplane draws one of several. Here the default
// comes first, and then the order of names, so that the order of files changes nothing.
func (a *API) matching(wanted string) string {
	rank := func(c *composition) string {
		if name := c.object.GetName(); name != a.definition.Spec.DefaultCompositionRef.Name {
			return name
		}
		return ""
	}
	sorted := slices.SortedFunc(slices.Values(a.compositions), func(x, y *composition) int { return cmp.Compare(rank(x), rank(y)) })
	var out strings.Builder
	for i, c := range sorted {
		own := c.object.GetLabels()
		hides := func(earlier *composition) bool {
			return labels.SelectorFromValidatedSet(own).Matches(labels.Set(earlier.object.GetLabels()))
		}
		if !slices.ContainsFunc(sorted[:i], hides) {
			fmt.Fprintf(&out, "%s ? %q : ", isAmong(wanted, own), c.object.GetName())
		}
	}
	return out.String() + `""`
}

func isAmong(wanted string, own map[string]string) string {
	if len(own) == 0 {
		return "size(" + wanted + ") == 0"
	}
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(own)) {
		pairs = append(pairs, fmt.Sprintf("[%q, %q]", key, own[key]))
	}
	return wanted + ".all(k, v, [k, v] in [" + strings.Join(pairs, ", ") + "])"
}

// includeWhen is the condition for the steps of a Composition; nil if there is no other. After an edit of the blueprint, a stored instance may
// select none. The lookup then fails, so the instance keeps its children. A comparison would leave out all steps.
func (a *API) includeWhen(c *composition) []string {
	if a.selector == "" {
		return nil
	}
	var entries []string
	for _, other := range a.compositions {
		entries = append(entries, fmt.Sprintf("%q: %t", other.object.GetName(), other == c))
	}
	return []string{"${{" + strings.Join(entries, ", ") + "}[" + a.chosen("schema.spec") + "]}"}
}

// choiceRules reject an instance without a Composition, and a change to another one.
func (b *builder) choiceRules() []apiextensionsv1.ValidationRule {
	if b.enforced() {
		return nil
	}
	if standard := b.definition.Spec.DefaultCompositionRef.Name; standard != "" && !slices.Contains(b.compositionNames(), standard) {
		b.note(b.definition.object, "spec.defaultCompositionRef", "this Composition was not read: give it by -f")
	}
	var offers []string
	for _, c := range b.compositions {
		offers = append(offers, fmt.Sprintf("%s (%s)", c.object.GetName(), cmp.Or(labels.Set(c.object.GetLabels()).String(), "no labels")))
	}
	rules := []apiextensionsv1.ValidationRule{{
		Rule:    b.chosen("self") + ` != ""`,
		Message: "no Composition is selected: compositionRef or compositionSelector must match " + strings.Join(offers, " or "),
	}}
	if b.selector != "" {
		rules = append(rules, apiextensionsv1.ValidationRule{
			Rule:    b.chosen("oldSelf") + ` in ["", ` + b.chosen("self") + "]",
			Message: "the Composition can't be changed, since that may delete its resources: create another instance",
		})
	}
	return rules
}
