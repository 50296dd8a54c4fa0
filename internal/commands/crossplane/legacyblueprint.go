package crossplane

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// legacyBuilder makes the blueprint of a LegacyAPI. Its own methods are those in which the conversions differ.
type legacyBuilder struct {
	*builder
	api *LegacyAPI
}

// Blueprint returns the blueprint as YAML, from all that is known so far.
func (a *LegacyAPI) Blueprint(options Options) (string, []Note, error) {
	b := legacyBuilder{api: a, builder: a.newBuilder(options)}
	b.chooseTarget(slices.ContainsFunc(a.kinds(), b.needsCluster))
	var err error
	if b.spec.Schema, err = b.schema(); err != nil {
		return "", nil, err
	}
	for _, gvk := range a.required {
		b.addRequired(gvk)
	}
	for _, kind := range a.produced {
		b.addProduced(kind)
	}
	return b.finish(b.addSteps)
}

// kinds are all that the functions produce or read.
func (a *LegacyAPI) kinds() []schema.GroupVersionKind {
	all := slices.Clone(a.required)
	for _, kind := range a.produced {
		all = append(all, kind.gvk)
	}
	for _, c := range a.compositions {
		for _, s := range c.Spec.Pipeline {
			for _, r := range s.Requirements.Resources {
				all = append(all, r.gvk())
			}
		}
	}
	return all
}

// addSteps adds the steps of a Composition to the pipeline, and the resources that they name to the blueprint.
func (b legacyBuilder) addSteps(c *composition) error {
	b.loseFields(c.object, c.unknown)
	for i, from := range c.Spec.Pipeline {
		at := fmt.Sprintf("spec.pipeline[%d]", i)
		to := v1alpha1.PipelineStep{Name: from.Step, Function: FunctionName(from.FunctionRef.Name), Input: from.Input}
		if to.Function == v1alpha1.FunctionAutoReady && len(c.Spec.Pipeline) > 1 {
			b.note(c.object, at, "this step is left out: krop reads the readiness of children itself")
			continue
		}
		if b.selector != "" {
			to.Name = label(c.object.GetName()) + "-" + to.Name
			to.IncludeWhen = []string{fmt.Sprintf("${schema.spec.%s == %q}", b.selector, c.object.GetName())}
		}
		b.addCredentials(&to, from.Credentials)
		if err := b.addRequiredResources(&to, from.Requirements.Resources); err != nil {
			return err
		}
		b.addRequiredSchemas(&to, from.Requirements.Schemas, func(i int, message string) {
			b.note(c.object, fmt.Sprintf("%s.requirements.requiredSchemas[%d]", at, i), message)
		})
		b.noteInput(c.object, at, from)
		b.spec.Pipeline.Steps = append(b.spec.Pipeline.Steps, to)
	}
	return nil
}

func (b legacyBuilder) addRequiredResources(to *v1alpha1.PipelineStep, requirements []requirement) (err error) {
	for _, r := range requirements {
		metadata := v1alpha1.ExternalRefMetadata{Namespace: r.Namespace, Name: r.Name}
		if r.Name == "" {
			if metadata.Selector.Raw, err = json.Marshal(metav1.LabelSelector{MatchLabels: r.MatchLabels}); err != nil {
				return err
			}
		}
		to.RequiredResources = with(to.RequiredResources, r.RequirementName, b.addRead("required"+upperFirst(identifier(r.RequirementName, "")), v1alpha1.Resource{
			Target: b.targetOf(r.gvk()), IncludeWhen: to.IncludeWhen,
			ExternalRef: &v1alpha1.ExternalRef{APIVersion: r.APIVersion, Kind: r.Kind, Metadata: metadata},
		}))
	}
	return nil
}

func (b legacyBuilder) addRequiredSchemas(to *v1alpha1.PipelineStep, requirements []requirement, lose func(int, string)) {
	for i, r := range requirements {
		id := b.idOfKind[r.gvk()]
		if r.gvk() == b.GVK() {
			id = "schema"
		}
		if id == "" {
			lose(i, "this schema is not sent: functions only get those of the blueprint's resources")
			continue
		}
		to.RequiredSchemas = with(to.RequiredSchemas, r.RequirementName, id)
	}
}

// legacyDifferences are words in the input of a step that show that it relies on something that krop lacks.
var legacyDifferences = []struct {
	words   []string
	message string
}{
	{[]string{"matchControllerRef"}, "matchControllerRef finds no sibling, since children have no controller reference: select by labels"},
	{[]string{"onnectionDetails"}, "children have no connection details: add their Secrets to the blueprint's reads"},
	{[]string{"claimRef", "crossplane.io/claim-name"}, "there are no claims: read the name and the namespace of the instance"},
	{[]string{`"source":"FileSystem"`}, "the templates are in the function's file system: give it these files, or put them into the input"},
}

func (b legacyBuilder) noteInput(object *unstructured.Unstructured, at string, s step) {
	if s.Input == nil {
		return
	}
	for _, difference := range legacyDifferences {
		if slices.ContainsFunc(difference.words, func(word string) bool { return bytes.Contains(s.Input.Raw, []byte(word)) }) {
			b.note(object, at+".input", difference.message)
		}
	}
}
