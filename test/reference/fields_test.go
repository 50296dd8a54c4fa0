package reference

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

type schema = apiextensionsv1.JSONSchemaProps

func TestReferenceOfKinds(t *testing.T) {
	for folder, place := range map[string]string{"manifests/crd": "a workspace of kcp", "charts/krop-agent/crds": "a cluster with the agent"} {
		files, err := os.ReadDir(filepath.Join(checkout, folder))
		must(t, err)
		for _, file := range files {
			content, err := os.ReadFile(filepath.Join(checkout, folder, file.Name()))
			must(t, err)
			var crd apiextensionsv1.CustomResourceDefinition
			must(t, yaml.Unmarshal(content, &crd))
			names, version := crd.Spec.Names, crd.Spec.Versions[0]
			root := version.Schema.OpenAPIV3Schema
			guide := strings.TrimPrefix(names.Singular, "cluster") // both kinds of binding share one
			page := fmt.Sprintf("# %s fields\n\n%s\n\nFor examples, see [%[1]s](../../kinds/%[3]s.md).\n", names.Kind, Prose(root.Description), guide)
			page += Table("API version", "names for kubectl", "scope", "served in")
			page += Row(Code(crd.Spec.Group+"/"+version.Name), Code(append([]string{names.Plural}, names.ShortNames...)...), string(crd.Spec.Scope), place)
			Check(t, "fields/"+names.Singular+".md", page+topSections(t, root, "spec", "status"))
		}
	}
}

const instanceHead = `# Instance fields

krop adds these fields to the status of every instance. The blueprint defines the spec and the other fields of the status.

For examples, see [Instances](../../kinds/instance.md). [Errors and conditions](../errors.md) explains the states and reasons.
`

func TestReferenceOfInstances(t *testing.T) {
	var empty v1alpha1.ResourceGraphDefinition
	must(t, yaml.Unmarshal([]byte("{metadata: {name: empties}, spec: {schema: {group: example.org, apiVersion: v1, kind: Empty}}}"), &empty))
	program, errs := kro.Compile(&empty, v1alpha1.ExportKey{}, nil, nil)
	must(t, errs.ToAggregate())
	Check(t, "fields/instance.md", instanceHead+topSections(t, program.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema, "status"))
}

func topSections(t *testing.T, root *schema, names ...string) (text string) {
	for _, name := range names {
		if object, exists := root.Properties[name]; exists {
			text += sections(t, name, object)
		}
	}
	return text
}

var notInAnchors = regexp.MustCompile(`\W`)

// sections has a table for an object, and one for each object in it.
func sections(t *testing.T, path string, object schema) string {
	text, below := fmt.Sprintf("\n%s %s\n", strings.Repeat("#", min(2+strings.Count(path, "."), 3)), path), ""
	for _, rule := range object.XValidations {
		text += "\nRule: " + Prose(rule.Message) + ".\n"
	}
	text += Table("field", "type", "description")
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		field := object.Properties[name]
		if field.Description == "" {
			t.Errorf("%s.%s has no description", path, name)
		}
		kind, inner, element := typeOf(path+"."+name, field)
		if len(element.Properties) > 0 {
			kind = fmt.Sprintf("[%s](#%s)", kind, strings.ToLower(notInAnchors.ReplaceAllString(inner, "")))
			below += sections(t, inner, element)
		}
		if slices.Contains(object.Required, name) {
			kind += ", **required**"
		}
		text += Row(Code(name), kind, description(name, field)+constraints(field, ""))
	}
	return text + below
}

// typeOf names a field's type. For lists and maps, it returns the path and schema of their elements. Kubernetes' own types get no table.
func typeOf(path string, field schema) (name, elementPath string, element schema) {
	switch {
	case field.Items != nil:
		name, elementPath, element = typeOf(path+"[]", *field.Items.Schema)
		return "list of " + name, elementPath, element
	case field.AdditionalProperties != nil:
		name, elementPath, element = typeOf(path+".KEY", *field.AdditionalProperties.Schema)
		return "map of " + name, elementPath, element
	case field.Properties["lastTransitionTime"].Type != "":
		return "[Condition](../errors.md#conditions)", path, schema{}
	case field.Properties["matchLabels"].Type != "":
		return "[label selector](https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/)", path, schema{}
	case field.XIntOrString:
		return "integer or string", path, field
	case field.Format == "date-time":
		return "time", path, field
	}
	return cmp.Or(field.Type, "any"), path, field
}

// description leaves out the field's name where a doc comment begins with it and a verb.
func description(name string, field schema) string {
	rest, isNamed := strings.CutPrefix(field.Description, name+" ")
	switch verb, after, _ := strings.Cut(rest, " "); {
	case !isNamed:
		return Sentence(field.Description)
	case (verb == "is" || verb == "are") && len(field.Enum) == 0: // a value must not get a capital letter
		return Sentence(after)
	case slices.Contains([]string{"says", "names", "has", "identifies", "maps", "lists", "counts", "keeps"}, verb):
		return Sentence(rest)
	}
	return Code(name) + " " + Prose(rest)
}

// constraints appends of to the name of each constraint.
func constraints(field schema, of string) (text string) {
	var values []string
	for _, value := range field.Enum {
		values = append(values, strings.Trim(string(value.Raw), `"`))
	}
	if len(values) > 0 {
		text += " Allowed values: " + Code(values...) + "."
	}
	if field.Default != nil {
		text += " Default: " + Code(strings.Trim(string(field.Default.Raw), `"`)) + "."
	}
	if field.Pattern != "" && !field.XIntOrString { // that of a quantity fills three lines
		text += " Pattern" + of + ": " + Code(field.Pattern) + "."
	}
	text += span("Value"+of, field.Minimum, field.Maximum) + span("Length"+of, field.MinLength, field.MaxLength)
	text += span("Items"+of, field.MinItems, field.MaxItems) + span("Keys"+of, field.MinProperties, field.MaxProperties)
	if field.Items != nil {
		text += constraints(*field.Items.Schema, " of each item")
	}
	return text
}

func span[N int64 | float64](of string, least, most *N) string {
	switch {
	case least != nil && most != nil:
		return fmt.Sprintf(" %s: %d to %d.", of, int64(*least), int64(*most))
	case least != nil:
		return fmt.Sprintf(" %s: at least %d.", of, int64(*least))
	case most != nil:
		return fmt.Sprintf(" %s: at most %d.", of, int64(*most))
	}
	return ""
}
