package composite

import (
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/knownkinds"
)

// digest may be a value of the consumer that a function has hashed.
var digest = regexp.MustCompile(`[0-9a-f]{6}`)

// Constants finds the author's constants among the names in a pipeline's answer. Not safe for concurrent use.
type Constants struct{ origins origins }

// NewConstants takes the objects that are read from the consumer. The source of a plain pipeline has no composite.
func NewConstants(source Source, authored Authored, read []*unstructured.Unstructured) *Constants {
	origins := originsOf(source, authored)
	for _, object := range read {
		origins.addValues(textsIn(object)...)
	}
	if source.Composite.Scope == "" { // a composite's functions see another namespace
		origins.addValues(source.Instance.GetNamespace())
	}
	return &Constants{origins}
}

// In returns the constants that a rule finds in the object with a key. There are none in a scope that the consumer chooses.
func (c *Constants) In(key string, object *unstructured.Unstructured, rule knownkinds.Rule) (names []string) {
	patched := c.origins.patched(key)
	for _, scope := range rule.ScopeFields() {
		for _, path := range []knownkinds.Path{scope, append(slices.Clone(scope), "name")} {
			if value := path.First(object); value != "" && c.isChosen(path, value, patched) {
				return nil
			}
		}
	}
	asWritten := rule.Name
	asWritten.IgnoresCase = false
	values, path := asWritten.In(object)
	for _, value := range values {
		if !rule.SkipsConstantsIn(path) || c.isChosen(path, value, patched) {
			continue
		}
		if rule.IgnoresCase {
			value = strings.ToLower(value)
		}
		names = append(names, value)
	}
	return names
}

func (c *Constants) isChosen(path knownkinds.Path, value string, patched fieldPaths) bool {
	if patched.overlap(strings.ReplaceAll(path.String(), `"`, "")) {
		return true
	}
	var parent, key string
	for _, step := range path {
		if step != knownkinds.EachItem {
			parent, key = key, step
		}
	}
	if c.origins.isSetting(value) || c.origins.constantsOf(parent).Has(entry{key, strings.Trim(value, "*")}) {
		return false
	}
	return c.origins.hasValue(value) || c.origins.isWholeValue(value) || digest.MatchString(value)
}
