package composite

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

var (
	// digest may be a value of the consumer that a function has hashed.
	digest = regexp.MustCompile(`[0-9a-f]{6}`)
	// listedName is what a function can cut out of a list or a URL.
	listedName = regexp.MustCompile(`[\w.-]+`)
	// spelledValue is what follows a key in JSON, or in YAML or KCL inside JSON: its value, or the first item of its list.
	spelledValue = regexp.MustCompile(`^(?:\\?")? ?[:=](?:\\[nt"]|[ "'\[-])*([\w*][\w.-]*)`)
)

// defaultPlace is what API servers and operators fill in. That a consumer's namespace has this name too shows no choice.
const defaultPlace = "default"

// Constants finds the author's constants among the names in a pipeline's answer. Not safe for concurrent use.
type Constants struct{ origins origins }

// NewConstants takes the objects that are read from the consumer. The source of a plain pipeline has no composite.
func NewConstants(source Source, authored Authored, read []*unstructured.Unstructured) *Constants {
	c := &Constants{originsOf(source, authored)}
	c.addContent(c.origins.chosen)
	for _, object := range read {
		c.addContent(object)
	}
	if source.Composite.Scope == "" { // a composite's functions see another namespace
		c.origins.addValues(source.Instance.GetNamespace())
	}
	return c
}

// addContent adds all that a function can make a name of: values, their items, and the keys of maps.
func (c *Constants) addContent(object *unstructured.Unstructured) {
	content := object.DeepCopy()
	for _, field := range []string{"apiVersion", "kind", "metadata"} {
		delete(content.Object, field)
	}
	for _, text := range append(textsIn(content), object.GetName()) {
		if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && object.GetKind() == "Secret" {
			text = string(decoded)
		}
		c.origins.addValues(append(listedName.FindAllString(text, -1), text)...)
	}
	for _, each := range slices.Concat(specParts(content), partsOf(part{path: "data"}, content.Object["data"])) {
		for key := range each.fields {
			selects := func(input []byte) bool { return bytes.Contains(input, []byte(each.name+"."+key)) }
			if isField := each.path == "spec" || slices.ContainsFunc(c.origins.inputs, selects); !isField {
				c.origins.addValues(key)
			}
		}
	}
}

// In returns the constants that a rule finds in the object with a key. There are none in a scope that the consumer chooses.
func (c *Constants) In(key string, object *unstructured.Unstructured, rule knownkinds.Rule) (names []string) {
	patched := c.origins.patched(key)
	if c.hasChosenScope(object, rule, patched) {
		return nil
	}
	asWritten := rule.Name
	asWritten.IgnoresCase = false
	values, path := asWritten.In(object)
	for _, value := range values {
		// A field without a scope, such as host, means the same wherever an input has it.
		isConstant := !c.isChosen(path, value) || len(rule.Within) == 0 && c.isSpelledAnywhere(path, value)
		if !isConstant || patched.fill(path) || !rule.SkipsConstantsIn(path) {
			continue
		}
		if rule.IgnoresCase {
			value = strings.ToLower(value)
		}
		names = append(names, value)
	}
	return names
}

func (c *Constants) hasChosenScope(object *unstructured.Unstructured, rule knownkinds.Rule, patched fieldPaths) bool {
	for _, scope := range rule.ScopeFields() {
		reference := append(slices.Clone(scope), "name")
		value, name := scope.First(object), reference.First(object)
		if patched.fill(scope) || value != "" && c.isChosen(scope, value) {
			return true
		}
		if name != "" && name != defaultPlace && c.isChosen(reference, name) {
			return true
		}
	}
	return false
}

func (paths fieldPaths) fill(path knownkinds.Path) bool {
	return paths.overlap(strings.ReplaceAll(path.String(), `"`, ""))
}

func lastKeys(path knownkinds.Path) (parent, key string) {
	for _, step := range path {
		if step != knownkinds.EachItem {
			parent, key = key, step
		}
	}
	return parent, key
}

func (c *Constants) isSpelledAnywhere(path knownkinds.Path, value string) bool {
	_, key := lastKeys(path)
	for _, input := range c.origins.inputs {
		for _, rest := range bytes.Split(input, []byte(key))[1:] {
			if match := spelledValue.FindSubmatch(rest); match != nil && string(match[1]) == value {
				return true
			}
		}
	}
	return false
}

func (c *Constants) isChosen(path knownkinds.Path, value string) bool {
	parent, key := lastKeys(path)
	if c.origins.isSetting(value) || c.origins.constantsOf(parent).Has(entry{key, strings.Trim(value, "*")}) {
		return false
	}
	return c.origins.hasValue(value) || c.origins.isWholeValue(value) || digest.MatchString(value)
}
