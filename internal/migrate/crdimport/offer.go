// Package crdimport makes a blueprint and its test case of an operator's CustomResourceDefinition, alone or with a PublishedResource of
// api-syncagent.
package crdimport

import (
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// mainID is the id of the operator's object in the blueprint. The name of a kind could be a reserved word.
const mainID = "main"

// Options are the provider's choices, as the flags of krop import have them.
type Options struct {
	CRD, API string
	// Fields and Status choose all if they are nil.
	Fields, Status []string
	Set            []string
	// Secrets go to the consumer, and ConsumerSecrets to the host.
	Secrets, ConsumerSecrets []string
	// Labels and Annotations are KEY or KEY=VALUE.
	Labels, Annotations []string
	// Examples choose the version, if the PublishedResource does not.
	Examples []*unstructured.Unstructured
}

// Note is a warning about a field of an input.
type Note struct {
	Object         *unstructured.Unstructured
	Field, Message string
}

// Offer is an operator's kind as it is going to be published.
type Offer struct {
	Notes []Note

	source  *unstructured.Unstructured
	crd     apiextensionsv1.CustomResourceDefinition
	version apiextensionsv1.CustomResourceDefinitionVersion
	kind    *kindfields.Kind

	schema v1alpha1.Schema
	taken  *kindfields.Taken
	// computed has the expressions for status fields whose names krop uses itself, by their published names.
	computed map[string]string
	// hidden are the paths in an instance that consumers do not get.
	hidden []string
	// fixed is the part of the operator's object that --set gives.
	fixed  unstructured.Unstructured
	copies []copied
	sent   []sent
	// labels and annotations are those that reach the host.
	labels, annotations marks
}

// Converts says whether an object is a CustomResourceDefinition, an APIResourceSchema or a PublishedResource.
func Converts(object *unstructured.Unstructured) bool {
	return crdschema.IsCRD(object) || crdschema.IsResourceSchema(object) || isPublished(object)
}

// New converts one of the definitions among the objects.
func New(objects []*unstructured.Unstructured, options Options) (*Offer, error) {
	source, publication, err := find(objects, options.CRD)
	if err != nil {
		return nil, err
	}
	o := &Offer{source: source, computed: map[string]string{}}
	versions := publication.versions()
	if len(versions) == 0 {
		versions = versionsOf(options.Examples, source)
	}
	if err := o.read(versions); err != nil {
		return nil, fmt.Errorf("%s: %w", source.GetName(), err)
	}
	if publication != nil {
		publication.applyTo(o, options)
	}
	for _, other := range objects {
		if isPublished(other) && (publication == nil || other != publication.object) {
			o.Notes = append(o.Notes, Note{other, "", fmt.Sprintf("PublishedResource %q is not converted: import it separately, with its CRD", other.GetName())})
		}
		if isOfKubeBind(other) {
			o.Notes = append(o.Notes, Note{other, "", fmt.Sprintf("kube-bind's %s is not converted: name its Secrets by --secret and --consumer-secret. "+
				"Running objects do not move by themselves: read docs/migrate/from-kube-bind.md before you unbind", other.GetKind())})
		}
	}
	for _, step := range []func(Options) error{o.rename, o.fix, o.addSecrets, o.addMarks, o.choose, o.checkSent} {
		if err := step(options); err != nil {
			return nil, err
		}
	}
	o.takePresentation()
	o.warnOfChosenNames()
	return o, nil
}

// read takes the storage version if that is served and wanted, and otherwise the first that is.
func (o *Offer) read(wanted []string) error {
	crd, err := crdschema.Decode(o.source)
	if err != nil {
		return err
	}
	o.crd = *crd
	if crdschema.IsResourceSchema(o.source) {
		o.note("spec.group", "the operator on the host must have this group, kind and version: if a projection has changed them, import its CRD instead")
	}
	var versions []string
	for _, version := range o.crd.Spec.Versions {
		isWanted := len(wanted) == 0 || slices.Contains(wanted, version.Name)
		if !version.Served || !isWanted || version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
			continue
		}
		if version.Storage || versions == nil {
			o.version = version
		}
		versions = append(versions, version.Name)
	}
	if versions == nil {
		return fmt.Errorf("it serves no %s with a schema", strings.TrimSpace("version "+strings.Join(wanted, " or ")))
	}
	if len(versions) > 1 {
		o.note("spec.versions", fmt.Sprintf("of the versions %s, only %s is published", strings.Join(versions, ", "), o.version.Name))
	}
	if !o.isNamespaced() {
		o.note("spec.scope", "no namespace isolates this kind: krop adds a hash to each name, but an object may act on the whole host")
	}
	names := o.crd.Spec.Names
	o.schema = v1alpha1.Schema{
		Group: o.crd.Spec.Group, APIVersion: o.version.Name, Kind: capitalized(names.Kind), Plural: names.Plural, Scope: v1alpha1.Scope(o.crd.Spec.Scope),
		ShortNames: names.ShortNames, Categories: names.Categories, Description: summary(o.version.Schema.OpenAPIV3Schema.Description),
	}
	if o.schema.Kind != names.Kind {
		o.note("spec.names.kind", "the kind is published as "+o.schema.Kind)
	}
	return o.readFields()
}

func capitalized(word string) string {
	first := min(1, len(word))
	return strings.ToUpper(word[:first]) + word[first:]
}

// readFields reads the schema as the host will publish it, so that the server finds the same checksum.
func (o *Offer) readFields() error {
	components, name, err := crdschema.Build(&o.crd, o.version.Name)
	if err != nil {
		return err
	}
	published, err := crdschema.Resolve(components, name)
	if err != nil {
		return err
	}
	o.kind, err = kindfields.Of(published)
	return err
}

func (o *Offer) rename(options Options) error {
	if options.API == "" {
		return nil
	}
	parts := strings.Split(options.API, "/")
	if len(parts) != 3 || slices.Contains(parts, "") {
		return fmt.Errorf("--api: expected GROUP/VERSION/KIND, such as db.example.org/v1/Database, found %q", options.API)
	}
	if parts[2] != o.schema.Kind {
		o.schema.Plural, o.schema.ShortNames = "", nil
	}
	o.schema.Group, o.schema.APIVersion, o.schema.Kind = parts[0], parts[1], parts[2]
	return nil
}

func (o *Offer) note(field, message string) {
	o.Notes = append(o.Notes, Note{o.source, field, message})
}

func (o *Offer) isNamespaced() bool { return o.crd.Spec.Scope != apiextensionsv1.ClusterScoped }

func (o *Offer) operatorsKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: o.crd.Spec.Group, Version: o.version.Name, Kind: o.crd.Spec.Names.Kind}
}

func (o *Offer) publishedKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: o.schema.Group, Version: o.schema.APIVersion, Kind: o.schema.Kind}
}
