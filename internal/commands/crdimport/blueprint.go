package crdimport

import (
	"cmp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/commands/manifest"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The types of this file have their fields in the order in which authors write them.

type object struct {
	APIVersion string         `yaml:"apiVersion"`
	Kind       string         `yaml:"kind"`
	Metadata   metadata       `yaml:"metadata,flow"`
	Content    map[string]any `yaml:",inline"`
}

type metadata struct {
	Name      string `yaml:"name"`
	Namespace string `yaml:"namespace,omitempty"`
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
	ShortNames  []string          `yaml:"shortNames,omitempty,flow"`
	Categories  []string          `yaml:"categories,omitempty,flow"`
	From        from              `yaml:"from"`
	Status      map[string]string `yaml:"status,omitempty"`
	Columns     []oneLine         `yaml:"additionalPrinterColumns,omitempty"`
	Selectable  []oneLine         `yaml:"selectableFields,omitempty"`
	Scale       *oneLine          `yaml:"scale,omitempty"`
}

type from struct {
	Resource string   `yaml:"resource"`
	Spec     []string `yaml:"spec,omitempty,flow"`
	Status   []string `yaml:"status,omitempty,flow"`
	Except   []string `yaml:"except,omitempty,flow"`
	Checksum string   `yaml:"checksum,omitempty"`
}

type resource struct {
	ID          string          `yaml:"id"`
	Target      v1alpha1.Target `yaml:"target,omitempty"`
	HoldsData   bool            `yaml:"holdsData,omitempty"`
	IncludeWhen []string        `yaml:"includeWhen,omitempty,flow"`
	ExternalRef *object         `yaml:"externalRef,omitempty"`
	Template    *object         `yaml:"template,omitempty"`
}

// Blueprint returns its YAML.
func (o *Offer) Blueprint() (string, error) {
	s := o.schema
	spec := blueprintSpec{Resources: []resource{o.mainResource()}, Schema: blueprintSchema{
		Group: s.Group, APIVersion: s.APIVersion, Kind: s.Kind, Plural: s.Plural, Scope: s.Scope, Description: s.Description,
		ShortNames: s.ShortNames, Categories: s.Categories, From: from(*s.From), Status: o.computed,
		Columns: lines(s.AdditionalPrinterColumns...), Selectable: lines(s.SelectableFields...),
	}}
	if s.Scale != nil {
		spec.Schema.Scale = &oneLine{s.Scale}
	}
	if o.isNamespaced() {
		spec.Hosts = map[string]string{"namespaces": string(v1alpha1.NamespacesIsolated)}
	}
	for _, c := range o.copies {
		spec.Resources = append(spec.Resources, c.resources()...)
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
	template := &object{Metadata: metadata{Name: "${schema.metadata.name}"}, Content: runtime.DeepCopyJSON(o.fixed.Object)}
	template.APIVersion, template.Kind = o.operatorsKind().ToAPIVersionAndKind()
	literal(template.Content)
	return resource{ID: mainID, Target: v1alpha1.TargetHost, HoldsData: true, Template: template}
}

// literal keeps the strings in a value from being read as expressions. It changes the value.
func literal(value any) any {
	switch v := value.(type) {
	case string:
		if strings.Contains(v, "${") {
			return "${" + strconv.Quote(v) + "}"
		}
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
