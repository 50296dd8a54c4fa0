package crossplane

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The kinds of Crossplane's packages.
const (
	ConfigurationPackage = "Configuration"
	FunctionPackage      = "Function"
	ProviderPackage      = "Provider"
)

// IsHeader says whether the object is a package's crossplane.yaml. Its kind is that of the package.
func IsHeader(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().Group == "meta.pkg.crossplane.io"
}

// Dependency is a package that another one needs.
type Dependency struct {
	// Kind is empty if the entry names no package.
	Kind, Repository, Version string
	// Field is its path in the header.
	Field string
}

// Dependencies reads both forms: with kind and package, and the older one with the kind as the key.
func Dependencies(header *unstructured.Unstructured) (found []Dependency) {
	entries, _, _ := unstructured.NestedSlice(header.Object, "spec", "dependsOn")
	for i, entry := range entries {
		fields, _ := entry.(map[string]any)
		text := func(key string) string { value, _ := fields[key].(string); return value }
		d := Dependency{Kind: text("kind"), Repository: text("package"), Version: text("version"), Field: fmt.Sprintf("spec.dependsOn[%d]", i)}
		for _, kind := range []string{ConfigurationPackage, FunctionPackage, ProviderPackage} {
			if repository := text(strings.ToLower(kind)); repository != "" {
				d.Kind, d.Repository = kind, cmp.Or(d.Repository, repository)
			}
		}
		found = append(found, d)
	}
	return found
}

// Provides says whether the dependency is the Function of this name in krop. Crossplane names it after its repository without the
// registry; who installs it by hand mostly takes the last part.
func (d Dependency) Provides(function string) bool {
	_, owned, _ := strings.Cut(d.Repository, "/")
	return d.Kind == FunctionPackage &&
		(FunctionName(label(owned)) == function || FunctionName(label(d.Repository)) == function || FunctionName(label(path.Base(d.Repository))) == function)
}
