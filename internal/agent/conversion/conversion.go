// Package conversion converts instances between the versions of an API, as krop does in a workspace. It needs nothing but the
// cluster's CustomResourceDefinition, whose first version is the current one.
package conversion

import (
	"errors"
	"fmt"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structural "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/presentation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

// ProbeVersion shows whether an API server reaches the webhook. It has no fields and can't be written. No client prefers it, since its
// name sorts last.
const ProbeVersion = "probe"

// Converter is immutable, and safe for concurrent use.
type Converter struct {
	current string
	specs   map[string]*structural.Structural
	// expressions is nil if all versions have the same fields.
	expressions engine.Conversion
}

// Check says whether a provider's conversions compile within krop's default limits. These also bound each evaluation.
func Check(source *krop.Schema) error {
	_, err := compile(kro.Submitted, source)
	return err
}

func compile(stage kro.Stage, source *krop.Schema) (engine.Conversion, error) {
	blueprint := &krop.ResourceGraphDefinition{Spec: krop.ResourceGraphDefinitionSpec{Schema: source}}
	program, errs := stage.Compile(blueprint, krop.ExportKey{}, nil, kro.Limits{})
	if len(errs) > 0 {
		return nil, fmt.Errorf("compiling the conversions: %w", errs.ToAggregate())
	}
	return program.Conversion, nil
}

// New takes a definition that an API server has accepted, and whose conversions have passed Check.
func New(crd *apiextensionsv1.CustomResourceDefinition) (*Converter, error) {
	c := &Converter{current: crd.Spec.Versions[0].Name, specs: map[string]*structural.Structural{}}
	for _, version := range crd.Spec.Versions {
		spec, internal := version.Schema.OpenAPIV3Schema.Properties["spec"], &apiextensions.JSONSchemaProps{}
		err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(&spec, internal, nil)
		if err == nil {
			c.specs[version.Name], err = structural.NewStructural(internal)
		}
		if err != nil {
			return nil, fmt.Errorf("the schema of version %s: %w", version.Name, err)
		}
	}
	delete(c.specs, ProbeVersion)
	versions, err := presentation.VersionsIn(crd.Spec.Versions[0].Schema.OpenAPIV3Schema)
	if versions != nil {
		c.expressions, err = compile(kro.Revision, versions.Source)
	}
	return c, err
}

// Convert returns the instance in a version, without defaults. It doesn't change its argument.
//
// An expression that fails is no error, since one instance would end all lists. The result has api.AnnotationUnconverted instead.
func (c *Converter) Convert(instance *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
	from := versionOf(instance)
	switch {
	case version == ProbeVersion:
		probe := instance.DeepCopy()
		probe.SetGroupVersionKind(instance.GroupVersionKind().GroupKind().WithVersion(version))
		return probe, nil
	case c.specs[from] == nil || c.specs[version] == nil:
		return nil, fmt.Errorf("there is no conversion from version %s to %s", from, version)
	case from == version:
		return instance, nil
	}
	if from != c.current {
		instance = c.step(instance, c.current)
	}
	if version != c.current {
		instance = c.step(instance, version)
	}
	return instance, nil
}

// Stored returns the instance as the sync will read it: in the current version, with its defaults. nil stays nil.
func (c *Converter) Stored(instance *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if instance == nil || versionOf(instance) == c.current {
		return instance, nil
	}
	stored, err := c.Convert(instance, c.current)
	if err != nil {
		return nil, err
	}
	return c.defaulted(stored), nil
}

// CheckWrite says why a write in an earlier version would lose values. old is nil for a create, and object for a deletion.
func (c *Converter) CheckWrite(object, old *unstructured.Unstructured) error {
	if object == nil || versionOf(object) == c.current || c.specs[versionOf(object)] == nil {
		return nil
	}
	stored := c.step(object, c.current)
	// An instance that is marked already can still lose a finalizer.
	isEdit := old == nil || object.GetAnnotations()[api.AnnotationKeptFields] == tooLarge || !equality.Semantic.DeepEqual(object.Object["spec"], old.Object["spec"])
	if failure := stored.GetAnnotations()[api.AnnotationUnconverted]; failure != "" && isEdit {
		return errors.New(failure)
	}
	if old == nil || object.GetAnnotations()[api.AnnotationKeptFields] != "" {
		return nil
	}
	whole := object.DeepCopy()
	krop.Annotate(whole, api.AnnotationKeptFields, old.GetAnnotations()[api.AnnotationKeptFields])
	if !equality.Semantic.DeepEqual(specOf(c.defaulted(stored)), specOf(c.defaulted(c.step(whole, c.current)))) {
		return fmt.Errorf("this would reset fields that only version %s has: write the instance in that version, or keep its annotation %s", c.current, api.AnnotationKeptFields)
	}
	return nil
}

// step converts to or from the current version. It puts back what an earlier step has kept, and keeps what the way back would lose.
func (c *Converter) step(in *unstructured.Unstructured, version string) *unstructured.Unstructured {
	out, failure := c.evaluate(in, version)
	failure = errors.Join(failure, restoreKept(out))
	if version == c.current {
		if failure == nil {
			return out
		}
		krop.Annotate(out, api.AnnotationUnconverted, engine.Truncated(fmt.Sprintf("the spec can't be converted from version %s to %s: %v", versionOf(in), version, failure)))
	}
	lost := kept{Version: versionOf(in), Failed: version == c.current}
	for _, written := range []*unstructured.Unstructured{out, c.defaulted(out)} { // an API server adds defaults to what clients write back
		back, _ := c.evaluate(written, lost.Version) // what fails is missing, and so is kept
		lost.addDifferences(nil, specOf(back), specOf(in))
	}
	if len(lost.Fields) > 0 || lost.Failed {
		lost.storeIn(out)
	}
	return out
}

// evaluate leaves out the fields whose expressions fail. Server-side apply also converts parts of instances, which may have no spec.
func (c *Converter) evaluate(in *unstructured.Unstructured, version string) (out *unstructured.Unstructured, failure error) {
	out = in.DeepCopy()
	out.SetGroupVersionKind(in.GroupVersionKind().GroupKind().WithVersion(version))
	if out.Object["metadata"] == nil { // an API server requires it in the answer, even if it has sent none
		out.Object["metadata"] = map[string]any{}
	}
	if c.expressions != nil && specOf(in) != nil {
		out.Object["spec"], failure = c.expressions.Convert(in, version)
		pruning.Prune(out.Object["spec"], c.specs[version], false)
	}
	return out, failure
}

func (c *Converter) defaulted(in *unstructured.Unstructured) *unstructured.Unstructured {
	out := in.DeepCopy()
	defaulting.Default(out.Object["spec"], c.specs[versionOf(in)])
	return out
}

func versionOf(instance *unstructured.Unstructured) string {
	return instance.GroupVersionKind().Version
}

func specOf(instance *unstructured.Unstructured) map[string]any {
	spec, _ := instance.Object["spec"].(map[string]any)
	return spec
}
