package crdimport

import (
	"cmp"
	"strconv"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The types of this file have their fields in the order in which authors write them.

type object struct {
	APIVersion string         `yaml:"apiVersion"`
	Kind       string         `yaml:"kind"`
	Metadata   metadata       `yaml:"metadata"`
	Content    map[string]any `yaml:",inline"`
}

type metadata struct {
	Name      string `yaml:"name"`
	Namespace string `yaml:"namespace,omitempty"`
	// Labels and Annotations are a map, or an expression for one.
	Labels      *yamlv3.Node `yaml:"labels,omitempty"`
	Annotations *yamlv3.Node `yaml:"annotations,omitempty"`
}

// MarshalYAML puts a name alone on one line.
func (m metadata) MarshalYAML() (any, error) {
	type fields metadata
	node := &yamlv3.Node{}
	err := node.Encode(fields(m))
	if m.Labels == nil && m.Annotations == nil {
		node.Style = yamlv3.FlowStyle
	}
	return node, err
}

type blueprintSpec struct {
	Schema    blueprintSchema   `yaml:"schema"`
	Hosts     map[string]string `yaml:"hosts,omitempty,flow"`
	Resources []resource        `yaml:"resources"`
}

type blueprintSchema struct {
	Group       string            `yaml:"group"`
	APIVersion  string            `yaml:"apiVersion"`
	Kind        string            `yaml:"kind"`
	Plural      string            `yaml:"plural,omitempty"`
	Scope       v1alpha1.Scope    `yaml:"scope"`
	Description string            `yaml:"description,omitempty"`
	Metadata    *schemaMetadata   `yaml:"metadata,omitempty"`
	ShortNames  []string          `yaml:"shortNames,omitempty,flow"`
	Categories  []string          `yaml:"categories,omitempty,flow"`
	From        from              `yaml:"from"`
	Status      map[string]string `yaml:"status,omitempty"`
	Columns     []oneLine         `yaml:"additionalPrinterColumns,omitempty"`
	Selectable  []oneLine         `yaml:"selectableFields,omitempty"`
	Scale       *oneLine          `yaml:"scale,omitempty"`
}

type schemaMetadata struct {
	Annotations map[string]string `yaml:"annotations"`
}

type from struct {
	Resource string   `yaml:"resource"`
	Spec     []string `yaml:"spec,omitempty,flow"`
	Status   []string `yaml:"status,omitempty,flow"`
	Except   []string `yaml:"except,omitempty,flow"`
	Checksum string   `yaml:"checksum,omitempty"`

	Namespaces v1alpha1.HostNamespaces `yaml:"namespaces,omitempty"`
}

type resource struct {
	ID           string                `yaml:"id"`
	Target       v1alpha1.Target       `yaml:"target,omitempty"`
	HoldsData    bool                  `yaml:"holdsData,omitempty"`
	UpdatePolicy v1alpha1.UpdatePolicy `yaml:"updatePolicy,omitempty"`
	IncludeWhen  []string              `yaml:"includeWhen,omitempty,flow"`
	ReadyWhen    []string              `yaml:"readyWhen,omitempty"`
	Optional     []string              `yaml:"optional,omitempty,flow"`
	ExternalRef  *object               `yaml:"externalRef,omitempty"`
	Template     *object               `yaml:"template,omitempty"`
}

// Blueprint returns its YAML.
func (o *Offer) Blueprint() (string, error) {
	s := o.schema
	spec := blueprintSpec{Resources: []resource{o.mainResource()}, Schema: blueprintSchema{
		Group: s.Group, APIVersion: s.APIVersion, Kind: s.Kind, Plural: s.Plural, Scope: s.Scope, Description: s.Description,
		ShortNames: s.ShortNames, Categories: s.Categories, From: from(*s.From), Status: o.computed,
		Columns: lines(s.AdditionalPrinterColumns...), Selectable: lines(s.SelectableFields...),
	}}
	// kcp takes a group below k8s.io only with this annotation.
	if approval := o.source.GetAnnotations()[apiextensionsv1.KubeAPIApprovedAnnotation]; approval != "" && s.Group == o.crd.Spec.Group {
		spec.Schema.Metadata = &schemaMetadata{map[string]string{apiextensionsv1.KubeAPIApprovedAnnotation: approval}}
	}
	if s.Scale != nil {
		spec.Schema.Scale = &oneLine{s.Scale}
	}
	if o.isNamespaced() {
		spec.Hosts = map[string]string{"namespaces": string(v1alpha1.NamespacesIsolated)}
	}
	for _, c := range o.copies {
		spec.Resources = append(spec.Resources, c.resources()...)
	}
	for _, s := range o.sent {
		spec.Resources = append(spec.Resources, o.resourcesOf(s)...)
	}
	text, err := manifest.Encode(object{v1alpha1.GroupVersion.String(), "ResourceGraphDefinition", metadata{Name: o.name()}, map[string]any{"spec": spec}})
	return pathList.ReplaceAllStringFunc(text, wrapped), err
}

// name has the group, since many operators have a Cluster or a User.
func (o *Offer) name() string {
	return cmp.Or(o.schema.Plural, strings.ToLower(o.schema.Kind)) + "." + o.schema.Group
}

// mainResource always holds data: a definition does not tell what its operator deletes with an object.
func (o *Offer) mainResource() resource {
	template := &object{Metadata: o.marked("${schema.metadata.name}", "schema"), Content: runtime.DeepCopyJSON(o.fixed.Object)}
	template.APIVersion, template.Kind = o.operatorsKind().ToAPIVersionAndKind()
	literal(template.Content)
	main := resource{ID: mainID, Target: v1alpha1.TargetHost, HoldsData: true, ReadyWhen: o.readyWhen(), Template: template}
	for _, s := range o.sent {
		if s.field != nil {
			main.Optional = append(main.Optional, s.copyID())
			// checkSent has seen that only objects are on the way.
			_ = unstructured.SetNestedField(template.Content, "${"+s.copyID()+".?metadata.name}", s.field...)
		}
		if s.namespace != nil {
			_ = unstructured.SetNestedField(template.Content, "${"+s.copyID()+".?metadata.namespace}", s.namespace...)
		}
	}
	return main
}

// literal keeps the strings in a value from being read as expressions. It changes the value.
func literal(value any) any {
	switch v := value.(type) {
	case string:
		return literalText(v)
	case []any:
		for i := range v {
			v[i] = literal(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = literal(v[key])
		}
	}
	return value
}

func literalText(text string) string {
	if strings.Contains(text, "${") {
		return "${" + strconv.Quote(text) + "}"
	}
	return text
}
