package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"
)

type jsonSchema = apiextensionsv1.JSONSchemaProps

// The fields of instances are in TestPromisedRoutesMetricsAndInstanceFields.
func TestPromisedFieldsOfOwnKinds(t *testing.T) {
	t.Parallel()
	wantNone(t, narrowed("kinds", ownKinds(t, sourcesOf(t, latest)), ownKinds(t, checkout)))
}

func TestBrokenFieldsAreNoticed(t *testing.T) {
	t.Parallel()
	wantNoticed(t, narrowed("kinds", ownKinds(t, checkoutOf(t, baseline)), ownKinds(t, checkoutOf(t, oldest))),
		".spec.resources[].holdsData: is gone", "GraphRevision/Cluster: is gone")
	for _, c := range []struct{ wide, narrow, want string }{
		{`{}`, `{type: string}`, "has another type"},
		{`{enum: [a, b]}`, `{enum: [a]}`, "allows fewer values"},
		{`{}`, `{enum: [a]}`, "allows fewer values"},
		{`{}`, `{required: [a]}`, "requires more fields"},
		{`{}`, `{pattern: a}`, "has another pattern"},
		{`{pattern: a|b}`, `{pattern: a}`, "has another pattern"},
		{`{maxItems: 2}`, `{maxItems: 1}`, "has a lower maximum"},
		{`{}`, `{minLength: 1}`, "has a higher minimum"},
		{`{default: 1}`, `{}`, "has another default"},
		{`{x-kubernetes-preserve-unknown-fields: true}`, `{}`, "drops unknown fields"},
		{`{additionalProperties: {properties: {a: {}}}}`, `{additionalProperties: {}}`, "[].a: is gone"},
	} {
		var wide, narrow jsonSchema
		must(t, yaml.Unmarshal([]byte(c.wide), &wide))
		must(t, yaml.Unmarshal([]byte(c.narrow), &narrow))
		wantNoticed(t, narrowed("", wide, narrow), c.want)
		wantNone(t, narrowed("", narrow, wide))
	}
}

// ownKinds has a property for each served version of krop's own kinds.
func ownKinds(t *testing.T, dir string) jsonSchema {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "manifests", "crd", "*.yaml"))
	must(t, err)
	slice, err := filepath.Glob(filepath.Join(dir, "manifests", "*", "10-endpointslice-crd.yaml"))
	must(t, err)
	kinds := jsonSchema{Properties: map[string]jsonSchema{}}
	for _, file := range append(files, slice...) {
		crd := decoded[apiextensionsv1.CustomResourceDefinition](t, file)
		for _, version := range crd.Spec.Versions {
			if version.Served {
				kinds.Properties[fmt.Sprintf("%s/%s/%s/%s", crd.Name, version.Name, crd.Spec.Names.Kind, crd.Spec.Scope)] = *version.Schema.OpenAPIV3Schema
			}
		}
	}
	return kinds
}

func decoded[T any](t *testing.T, file string) (value T) {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	must(t, yaml.Unmarshal(content, &value))
	return value
}

// narrowed says where a schema rejects or drops what it has taken before. It does not compare rules in CEL.
func narrowed(path string, before, after jsonSchema) (broken []string) {
	for problem, found := range restrictions(before, after) {
		if found {
			broken = append(broken, path+": "+problem)
		}
	}
	parts := partsOf(after)
	for name, was := range partsOf(before) {
		if is, found := parts[name]; found {
			broken = append(broken, narrowed(path+name, was, is)...)
		} else {
			broken = append(broken, path+name+": is gone")
		}
	}
	return broken
}

// partsOf are the fields or the elements of a schema, by what they add to a path.
func partsOf(schema jsonSchema) map[string]jsonSchema {
	parts := map[string]jsonSchema{}
	for name, field := range schema.Properties {
		parts["."+name] = field
	}
	if items := schema.Items; items != nil && items.Schema != nil {
		parts["[]"] = *items.Schema
	}
	if others := schema.AdditionalProperties; others != nil && others.Schema != nil {
		parts["[]"] = *others.Schema
	}
	return parts
}

func restrictions(was, is jsonSchema) map[string]bool {
	return map[string]bool{
		"has another type":     is.Type != "" && is.Type != was.Type,
		"has another pattern":  is.Pattern != "" && !keepsAlternatives(was.Pattern, is.Pattern),
		"has another default":  was.Default != nil && !reflect.DeepEqual(is.Default, was.Default),
		"allows fewer values":  len(is.Enum) > 0 && (len(was.Enum) == 0 || !containsAll(is.Enum, was.Enum)),
		"requires more fields": !containsAll(was.Required, is.Required),
		"drops unknown fields": ptr.Deref(was.XPreserveUnknownFields, false) && !ptr.Deref(is.XPreserveUnknownFields, false),
		"has a lower maximum":  lowered(was.Maximum, is.Maximum) || lowered(was.MaxLength, is.MaxLength) || lowered(was.MaxItems, is.MaxItems),
		"has a higher minimum": raised(was.Minimum, is.Minimum) || raised(was.MinLength, is.MinLength) || raised(was.MinItems, is.MinItems),
	}
}

// keepsAlternatives says whether a pattern is the earlier one, perhaps with more alternatives at its end. It then matches all that did.
func keepsAlternatives(was, is string) bool { return strings.HasPrefix(is+"|", was+"|") }

func lowered[T int64 | float64](was, is *T) bool { return is != nil && (was == nil || *is < *was) }

func raised[T int64 | float64](was, is *T) bool { return is != nil && (was == nil || *is > *was) }

func containsAll[T any](all, some []T) bool {
	for _, wanted := range some {
		if !slices.ContainsFunc(all, func(each T) bool { return reflect.DeepEqual(each, wanted) }) {
			return false
		}
	}
	return true
}
