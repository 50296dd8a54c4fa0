package artifact

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// HeaderKind is the kind of a package's first document. No server serves it.
const HeaderKind = "PackageHeader"

// maxDescription is a paragraph.
const maxDescription = 1024

type (
	// Requirement asks for a package by a range or a digest.
	Requirement = resolve.Requirement
	// Release is what resolving needs to know of a package.
	Release = resolve.Release
	// Installed is another root of the workspace.
	Installed = resolve.Installed
)

// Header says what a package is and what it needs.
type Header struct {
	Name        string        `json:"name"`
	Version     string        `json:"version"`
	Description string        `json:"description,omitempty"`
	DependsOn   []Requirement `json:"dependsOn,omitempty"`
}

// CheckVersion fails unless the text is a range, a digest or empty.
func CheckVersion(text string) error { return resolve.CheckRange(text) }

// HeaderOf reads and validates a document of HeaderKind.
func HeaderOf(object *unstructured.Unstructured) (Header, field.ErrorList) {
	if own := v1alpha1.GroupVersion.String(); object.GetAPIVersion() != own {
		return Header{}, field.ErrorList{field.NotSupported(field.NewPath("apiVersion"), object.GetAPIVersion(), []string{own})}
	}
	var errs field.ErrorList
	top := fieldsOf(object.Object, nil, &errs, "apiVersion", "kind", "metadata", "spec")
	metadata := fieldsOf(top.values["metadata"], field.NewPath("metadata"), &errs, "name")
	spec := fieldsOf(top.values["spec"], field.NewPath("spec"), &errs, "version", "description", "dependsOn")
	header := Header{Name: metadata.text("name"), Version: strings.TrimPrefix(spec.text("version"), "v"), Description: spec.text("description")}
	items, isList := spec.values["dependsOn"].([]any)
	if !isList && spec.values["dependsOn"] != nil {
		errs = append(errs, field.TypeInvalid(spec.path.Child("dependsOn"), field.OmitValueType{}, "must be a list"))
	}
	for i, item := range items {
		entry := fieldsOf(item, spec.path.Child("dependsOn").Index(i), &errs, "name", "version")
		header.DependsOn = append(header.DependsOn, Requirement{Name: entry.text("name"), Version: entry.text("version")})
	}
	if len(errs) > 0 {
		return Header{}, errs
	}
	return header, header.validate()
}

// fields is a map of a header. Unlike a decoder of JSON, it names the index of what is wrong.
type fields struct {
	values map[string]any
	path   *field.Path
	errs   *field.ErrorList
}

func fieldsOf(value any, path *field.Path, errs *field.ErrorList, known ...string) fields {
	values, isMap := value.(map[string]any)
	if !isMap && value != nil {
		*errs = append(*errs, field.TypeInvalid(path, field.OmitValueType{}, "must be an object with "+strings.Join(known, ", ")))
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(known, key) {
			*errs = append(*errs, field.Forbidden(path.Child(quoted(key)), "there is no such field"))
		}
	}
	return fields{values, path, errs}
}

// text takes no number, since YAML reads 1.10 as 1.1.
func (f fields) text(key string) string {
	text, isText := f.values[key].(string)
	if !isText && f.values[key] != nil {
		*f.errs = append(*f.errs, field.TypeInvalid(f.path.Child(key), field.OmitValueType{}, "must be a string: put it in quotes"))
	}
	return text
}

func (h Header) validate() (errs field.ErrorList) {
	check := func(path *field.Path, err error) {
		if err != nil {
			errs = append(errs, field.Invalid(path, field.OmitValueType{}, err.Error()))
		}
	}
	spec := field.NewPath("spec")
	check(field.NewPath("metadata", "name"), checkName(h.Name))
	_, err := resolve.ParseVersion(h.Version)
	check(spec.Child("version"), err)
	if len(h.Description) > maxDescription {
		errs = append(errs, field.TooLong(spec.Child("description"), "", maxDescription))
	}
	if err := (budget.Limits{}).Check(budget.PackageGraph, len(h.DependsOn)+1); err != nil {
		check(spec.Child("dependsOn"), err)
		return errs
	}
	for i, r := range h.DependsOn {
		path := spec.Child("dependsOn").Index(i)
		check(path.Child("name"), checkName(r.Name))
		check(path.Child("version"), CheckVersion(r.Version))
		if r.Version == "" {
			errs = append(errs, field.Required(path.Child("version"), "a range such as ^1.2, or a digest"))
		}
		if r.Name == h.Name || slices.ContainsFunc(h.DependsOn[:i], func(earlier Requirement) bool { return earlier.Name == r.Name }) {
			check(path.Child("name"), errors.New("a package can't depend on itself, nor twice on another"))
		}
	}
	return errs
}

func checkName(name string) error {
	if len(validation.IsDNS1123Label(name)) > 0 {
		return fmt.Errorf("%.80q is no name of a package: that has up to 63 lower-case letters, digits and inner dashes, and no registry or path", name)
	}
	return nil
}

// Object is the header as a document.
func (h Header) Object() *unstructured.Unstructured {
	spec := map[string]any{"version": h.Version}
	if h.Description != "" {
		spec["description"] = h.Description
	}
	var dependencies []any
	for _, r := range slices.SortedFunc(slices.Values(h.DependsOn), func(a, b Requirement) int { return cmp.Compare(a.Name, b.Name) }) {
		dependencies = append(dependencies, map[string]any{"name": r.Name, "version": r.Version})
	}
	if dependencies != nil {
		spec["dependsOn"] = dependencies
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": HeaderKind, "metadata": map[string]any{"name": h.Name}, "spec": spec,
	}}
}
