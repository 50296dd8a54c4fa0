package crossplane

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"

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
		UpdatePolicy           string                                         `json:"defaultCompositionUpdatePolicy"`
		Conversion             apiextensionsv1.CustomResourceConversion       `json:"conversion"`
	} `json:"spec"`

	object *unstructured.Unstructured
	// unknown are the paths of all other fields.
	unknown []string
	// guessed says that it is made of examples. Its object is a Composition then.
	guessed bool
	// claimRenamed says that the claim's kind began in lower case, which a blueprint's can't.
	claimRenamed bool
}

type version struct {
	Name          string `json:"name"`
	Served        bool   `json:"served"`
	Deprecated    bool   `json:"deprecated"`
	Warning       string `json:"deprecationWarning"`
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
	if names := d.Spec.ClaimNames; names != nil && names.Kind != upperFirst(names.Kind) {
		names.Kind, d.claimRenamed = upperFirst(names.Kind), true
	}
	if d.Spec.Scope == "" && object.GroupVersionKind().Version == "v2" {
		d.Spec.Scope = string(v1alpha1.ScopeNamespaced)
	}
	return d, nil
}

// guessDefinition has the fields that the examples have.
func guessDefinition(c *composition, examples []*unstructured.Unstructured) *definition {
	d, gvk := &definition{object: c.object, guessed: true}, c.Spec.CompositeTypeRef.gvk()
	d.Spec.Group, d.Spec.Names.Kind = gvk.Group, gvk.Kind
	for _, example := range examples {
		fields, _ := example.Object["spec"].(map[string]any)
		if example.GetNamespace() != "" {
			d.Spec.Scope = string(v1alpha1.ScopeNamespaced)
		} else if fields["crossplane"] != nil {
			d.Spec.Scope = cmp.Or(d.Spec.Scope, string(v1alpha1.ScopeCluster))
		}
	}
	d.Spec.Versions = []version{{Name: gvk.Version}}
	d.Spec.Versions[0].Schema.Root.Properties = map[string]openAPI{"spec": guessSpec(examples, machinery)}
	return d
}

func guessSpec(examples []*unstructured.Unstructured, leftOut []string) (spec openAPI) {
	for _, example := range examples {
		_, fields := copyWithSpec(example)
		widen(&spec, fields)
	}
	for _, name := range leftOut {
		delete(spec.Properties, name)
	}
	return spec
}

func (d *definition) kind() schema.GroupKind {
	return schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind}
}

func (d *definition) namespaced() bool { return d.Spec.Scope == string(v1alpha1.ScopeNamespaced) }

// whyLost explains fields of definitions and Compositions that a blueprint lacks.
var whyLost = map[string]string{
	"spec.defaultCompositionRevisionSelector": byRollout,
}

const byRollout = "all instances get new revisions: control that with the blueprint's spec.rollout"

// needsNothing matches fields whose loss leaves nothing to do. Crossplane ignores unknown keywords in a schema too.
var needsNothing = regexp.MustCompile(`^spec\.(defaultCompositeDeletePolicy$|unusedRevisionHistoryLimit$|versions\[\d+]\.schema\.openAPIV3Schema\.)`)

func (b *builder) loseFields(object *unstructured.Unstructured, paths []string) {
	for _, path := range paths {
		if !needsNothing.MatchString(path) {
			b.note(object, path, cmp.Or(whyLost[path], "this field is not carried over"))
		}
	}
}

// schema converts the version of the definition that the Compositions are for.
func (b *builder) schema() (*v1alpha1.Schema, error) {
	d, version, names := b.definition, b.version(), b.names()
	at := fmt.Sprintf("spec.versions[%d].schema.openAPIV3Schema", b.versionIndex)
	b.noteDefinition()
	out := &v1alpha1.Schema{
		Group: d.Spec.Group, APIVersion: version.Name, Kind: names.Kind, Plural: names.Plural, Scope: v1alpha1.ScopeCluster,
		ShortNames: names.ShortNames, Categories: names.Categories, Metadata: d.Spec.Metadata,
		AdditionalPrinterColumns: withDefaultColumns(b.columns()), Scale: version.Subresources.Scale,
		Validations: append(b.specRules(at, &version.Schema.Root), b.choiceRules()...),
	}
	if b.namespaced() {
		out.Scope = v1alpha1.ScopeNamespaced
	}
	fields, types := b.specFields(version)
	status := statusFields(at+".properties.status", version.Schema.Root.Properties["status"], func(at, message string) { b.note(d.object, at, message) })
	var err error
	out.PreviousVersions, err = b.previousVersions(types)
	return out, errors.Join(err, setRaw(&out.Spec, fields), setRaw(&out.Types, types), setRaw(&out.Status, status))
}

// specFields are the author's and Crossplane's. As there, Crossplane's replace those of the same name.
func (b *builder) specFields(of *version) (fields, types map[string]tree) {
	spec, converter := of.Schema.Root.Properties["spec"], simpleSchema{types: map[string]tree{}}
	fields = b.machineryFields()
	spec.Properties = maps.Clone(spec.Properties)
	for name := range fields {
		delete(spec.Properties, name)
	}
	maps.Copy(fields, converter.fields(&spec))
	if b.selector != "" {
		fields[b.selector] = b.selectorField()
	}
	return fields, converter.types
}

func setRaw(into *runtime.RawExtension, fields map[string]tree) (err error) {
	if len(fields) > 0 {
		into.Raw, err = json.Marshal(fields)
	}
	return err
}

func (b *builder) noteDefinition() {
	d := b.definition
	b.loseFields(d.object, d.unknown)
	if d.guessed {
		b.note(d.object, "spec.compositeTypeRef", "no definition of this kind was read, so its fields and its scope are guessed from the examples")
	}
	if b.claim && d.claimRenamed {
		b.note(d.object, "spec.claimNames.kind", "a kind begins with a capital: write "+b.names().Kind+" in your users' files")
	}
	if d.Spec.UpdatePolicy == "Manual" {
		b.note(d.object, "spec.defaultCompositionUpdatePolicy", byRollout)
	}
}
