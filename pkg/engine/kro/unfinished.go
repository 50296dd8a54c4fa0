package kro

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

// templateText is a string in a template. Many programs have templates of their own, and a false warning can't be switched off. So only
// text that names a part of this blueprint, or one of Helm's objects, counts as an unfinished expression.
type templateText struct {
	resource *resource
	at       []fieldpath.Segment
	value    string
	// isOpen says that no schema describes the field.
	isOpen bool
}

var (
	// dottedName matches schema.spec.image, unless it is the end of a longer name or of a URL.
	dottedName = regexp.MustCompile(`(?:^|[^\w./])([A-Za-z]\w*(?:\.\??\w+)+)`)
	helmObject = regexp.MustCompile(`\{\{[^}]*?[-\s({$]\.(?:Values|Release|Chart)\.|\{\{\.(?:Values|Release|Chart)\.`)
	// spaceInBraces is what templates of other languages have around a name.
	spaceInBraces = strings.NewReplacer("{ ", "{", " }", "}")

	// codeField matches the names of fields with a script, or with an expression of another program.
	codeField = regexp.MustCompile(`^(?:command|args)$|(?i:script|expr|expression|fieldpath|jsonpath|query|rule)$`)
	// templatedField matches the names of fields in which an operator may evaluate templates.
	templatedField = regexp.MustCompile(`(?i)values|helm|chart|templat|param|patch|config|rules|substitut|^(?:set|data)$`)
)

// unfinished says why the text looks like an unfinished expression. It is empty if it doesn't.
func (t templateText) unfinished(x *checker) string {
	if t.isScriptOrFile() {
		return ""
	}
	plain := t.outsideExpressions()
	if _, rest, isOpened := strings.Cut(plain, "${"); isOpened && t.readsBlueprint(x, rest) {
		return "this is plain text, since a ${ is not closed: add the }, and check the quotes and braces before it"
	}
	if name := bareName(x, plain); name != "" {
		return fmt.Sprintf("%s is plain text here: to evaluate it, write ${%s}", name, name)
	}
	if helmObject.MatchString(plain) && !t.mayBeTemplated() {
		return "krop does not evaluate Helm's templates: write an expression, such as ${schema.spec.NAME} or ${schema.metadata.name}"
	}
	return ""
}

// outsideExpressions returns the text with a mark in place of each expression.
func (t templateText) outsideExpressions() string {
	var plain strings.Builder
	rest := t.value
	for _, inside := range insideBraces(t.value) {
		before, after, _ := strings.Cut(rest, "${"+inside+"}")
		plain.WriteString(before + "*")
		rest = after
	}
	return plain.String() + rest
}

func (t templateText) isScriptOrFile() bool {
	gvk := t.resource.gvk()
	switch {
	case strings.Contains(t.value, "\n"), t.isBelow(codeField.MatchString):
		return true
	case gvk.Group == v1alpha1.GroupVersion.Group, t.resource.isCRD():
		return true // their texts are about other objects
	case gvk.Group == engine.DefaultGroup:
		return gvk.Kind == "ResourceGraphDefinition"
	case gvk.Group == "" && slices.Contains([]string{"ConfigMap", "Secret"}, gvk.Kind):
		return t.at[0].Name != "metadata"
	default:
		return false
	}
}

// mayBeTemplated says whether another program may evaluate templates in the field.
func (t templateText) mayBeTemplated() bool {
	if t.isOpen || t.isBelow(func(name string) bool { return name == "annotations" }) {
		return true
	}
	return !isBuiltIn(t.resource.gvk().Group) && t.isBelow(templatedField.MatchString)
}

// isBelow says whether the name of the field, or of one that contains it, matches.
func (t templateText) isBelow(matches func(name string) bool) bool {
	return slices.ContainsFunc(t.at, func(segment fieldpath.Segment) bool { return matches(segment.Name) })
}

// readsBlueprint says whether a text has a path into the instance, a resource or a variable.
func (t templateText) readsBlueprint(x *checker, text string) bool {
	return slices.ContainsFunc(dottedName.FindAllStringSubmatch(text, -1), func(match []string) bool {
		root, _, _ := strings.Cut(match[1], ".")
		return x.schemaOf(root) != nil || root == variables.Root || slices.Contains(axisNames(t.resource), root)
	})
}

// bareName returns the first path in a text that names a field of the instance or of a resource. A sentence may mention one.
func bareName(x *checker, text string) string {
	if strings.Contains(spaceInBraces.Replace(text), " ") {
		return ""
	}
	for _, match := range dottedName.FindAllStringSubmatch(text, -1) {
		if len(match[1]) <= maxHinted && namesField(x, match[1]) {
			return match[1]
		}
	}
	return ""
}

// namesField says whether each step of a path is declared. So a host name such as web.status.example.org is none.
func namesField(x *checker, path string) bool {
	const fewestNames = 3 // as in schema.spec.image
	names := strings.Split(strings.ReplaceAll(path, "?", ""), ".")
	schema := x.schemaOf(names[0])
	for _, name := range names[1:] {
		schema = x.lookups.LookupField(schema, name)
	}
	return len(names) >= fewestNames && schema != nil
}
