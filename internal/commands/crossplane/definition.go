package crossplane

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// definition has those fields of a CompositeResourceDefinition that a blueprint has too.
type definition struct {
	Spec struct {
		Group                  string                                         `json:"group"`
		Names                  apiextensionsv1.CustomResourceDefinitionNames  `json:"names"`
		ClaimNames             *apiextensionsv1.CustomResourceDefinitionNames `json:"claimNames"`
		ConnectionSecretKeys   []string                                       `json:"connectionSecretKeys"`
		Scope                  string                                         `json:"scope"`
		DefaultCompositionRef  nameRef                                        `json:"defaultCompositionRef"`
		EnforcedCompositionRef nameRef                                        `json:"enforcedCompositionRef"`
		Metadata               *v1alpha1.SchemaMetadata                       `json:"metadata"`
		Versions               []version                                      `json:"versions"`
	} `json:"spec"`

	object *unstructured.Unstructured
	// unknown are the paths of all other fields.
	unknown []string
	// guessed says that it is made of examples. Its object is a Composition then.
	guessed bool
}

type version struct {
	Name          string `json:"name"`
	Served        bool   `json:"served"`
	Referenceable bool   `json:"referenceable"`
	Schema        struct {
		Root openAPI `json:"openAPIV3Schema"`
	} `json:"schema"`
	Columns      []apiextensionsv1.CustomResourceColumnDefinition `json:"additionalPrinterColumns"`
	Subresources struct {
		Scale *apiextensionsv1.CustomResourceSubresourceScale `json:"scale"`
	} `json:"subresources"`
}

func readDefinition(object *unstructured.Unstructured) (*definition, *Note) {
	d, unknown, problem := decode[definition](object)
	if problem != nil {
		return nil, problem
	}
	d.object, d.unknown = object, unknown
	if d.Spec.Scope == "" && object.GroupVersionKind().Version == "v2" {
		d.Spec.Scope = string(v1alpha1.ScopeNamespaced)
	}
	return d, nil
}

// guessDefinition has the fields that the examples have.
func guessDefinition(c *composition, examples []*unstructured.Unstructured) *definition {
	d, gvk := &definition{object: c.object, guessed: true}, c.Spec.CompositeTypeRef.gvk()
	d.Spec.Group, d.Spec.Names.Kind = gvk.Group, gvk.Kind
	var spec openAPI
	for _, example := range examples {
		fields, _ := example.Object["spec"].(map[string]any)
		widen(&spec, fields)
		if example.GetNamespace() != "" {
			d.Spec.Scope = string(v1alpha1.ScopeNamespaced)
		}
	}
	for _, name := range machinery {
		delete(spec.Properties, name)
	}
	d.Spec.Versions = []version{{Name: gvk.Version}}
	d.Spec.Versions[0].Schema.Root.Properties = map[string]openAPI{"spec": spec}
	return d
}

func (d *definition) kind() schema.GroupKind {
	return schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind}
}

func (d *definition) namespaced() bool { return d.Spec.Scope == string(v1alpha1.ScopeNamespaced) }

// whyLost explains fields of definitions and Compositions that a blueprint lacks.
var whyLost = map[string]string{
	"spec.claimNames": "there are no claims: consumers create the composite kind in their own workspaces. For instances in namespaces, " +
		"set spec.schema.scope to Namespaced",
	"spec.connectionSecretKeys":              noConnectionSecret,
	"spec.writeConnectionSecretsToNamespace": noConnectionSecret,
	"spec.defaultCompositionUpdatePolicy":    "instances get new revisions by the blueprint's spec.rollout",
	"spec.conversion":                        "versions are converted by expressions in spec.schema.previousVersions",
}

const noConnectionSecret = "krop writes no connection Secret: let a step or a template produce one"

func (b *builder) loseFields(object *unstructured.Unstructured, paths []string) {
	for _, path := range paths {
		b.note(object, path, cmp.Or(whyLost[path], "this field is not carried over"))
	}
}

// schema converts the version of the definition that the Compositions are for.
func (b *builder) schema() (*v1alpha1.Schema, error) {
	d, version := b.definition, b.version()
	lose := func(at, message string) { b.note(d.object, at, message) }
	at := fmt.Sprintf("spec.versions[%d].schema.openAPIV3Schema", b.versionIndex)
	b.loseFields(d.object, d.unknown)
	b.loseVersions()
	spec, fields := version.Schema.Root.Properties["spec"], simpleSchema{types: map[string]tree{}, lose: lose}
	b.loseAroundFields(at, &version.Schema.Root)
	fields.loseKeywords(at+".properties.spec", &spec)
	converted := fields.fields(at+".properties.spec", &spec)
	if b.selector != "" {
		converted[b.selector] = b.selectorField()
	}
	out := &v1alpha1.Schema{
		Group: d.Spec.Group, APIVersion: version.Name, Kind: d.Spec.Names.Kind, Plural: d.Spec.Names.Plural, Scope: v1alpha1.ScopeCluster,
		ShortNames: d.Spec.Names.ShortNames, Categories: d.Spec.Names.Categories, Metadata: d.Spec.Metadata,
		AdditionalPrinterColumns: version.Columns, Scale: version.Subresources.Scale,
	}
	if d.namespaced() {
		out.Scope = v1alpha1.ScopeNamespaced
	}
	status := statusFields(at+".properties.status", version.Schema.Root.Properties["status"], lose)
	return out, errors.Join(setRaw(&out.Spec, converted), setRaw(&out.Types, fields.types), setRaw(&out.Status, status))
}

func setRaw(into *runtime.RawExtension, fields map[string]tree) (err error) {
	if len(fields) > 0 {
		into.Raw, err = json.Marshal(fields)
	}
	return err
}

func (b *builder) loseVersions() {
	d := b.definition
	if d.guessed {
		b.note(d.object, "spec.compositeTypeRef", "no definition of this kind was read, so its fields and its scope are guessed from the examples")
	}
	for i, other := range d.Spec.Versions {
		if i != b.versionIndex && other.Served {
			b.note(d.object, fmt.Sprintf("spec.versions[%d]", i), "the version "+other.Name+" is not served: add it to spec.schema.previousVersions")
		}
	}
}

// loseAroundFields reports what is said of the instance and of its spec as a whole. SimpleSchema only describes the fields of the spec.
func (b *builder) loseAroundFields(at string, root *openAPI) {
	object, spec := b.definition.object, root.Properties["spec"]
	const rules = "these rules are not checked: move them to a field, or to a ValidatingAdmissionPolicy"
	if len(root.XValidations) > 0 {
		b.note(object, at+".x-kubernetes-validations", rules)
	}
	if len(spec.XValidations) > 0 {
		b.note(object, at+".properties.spec.x-kubernetes-validations", rules)
	}
	if spec.AdditionalProperties != nil || spec.XPreserveUnknownFields != nil && *spec.XPreserveUnknownFields {
		b.note(object, at+".properties.spec", "the spec only has the fields that the blueprint lists")
	}
	if spec.Default != nil && compact(spec.Default.Raw) != "{}" {
		b.note(object, at+".properties.spec.default", "this default is not carried over: give it to the fields")
	}
	if len(root.Properties["metadata"].Properties) > 0 {
		b.note(object, at+".properties.metadata", "names are not checked: use a ValidatingAdmissionPolicy")
	}
}

// selectorField is the field of the spec that chooses among several Compositions.
func (b *builder) selectorField() tree {
	var names []string
	for _, c := range b.compositions {
		names = append(names, c.object.GetName())
	}
	var m markerList
	if standard := b.definition.Spec.DefaultCompositionRef.Name; slices.Contains(names, standard) {
		m.text("default", standard)
	} else {
		m.plain("required", "true")
	}
	m.text("enum", strings.Join(names, ","))
	m.text("description", "Selects the implementation.")
	b.note(b.compositions[1].object, "spec.compositeTypeRef", fmt.Sprintf(
		"instances choose a Composition by spec.%s, instead of compositionRef or compositionSelector", b.selector))
	return tree{text: "string | " + strings.Join(m, " ")}
}
