package crossplane

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// composition has those fields of a Composition that a blueprint has too.
type composition struct {
	Spec struct {
		CompositeTypeRef typeRef `json:"compositeTypeRef"`
		Mode             string  `json:"mode"`
		Pipeline         []step  `json:"pipeline"`
	} `json:"spec"`

	object *unstructured.Unstructured
	// unknown are the paths of all other fields.
	unknown []string
}

type step struct {
	Step         string                `json:"step"`
	FunctionRef  nameRef               `json:"functionRef"`
	Input        *runtime.RawExtension `json:"input"`
	Credentials  []credential          `json:"credentials"`
	Requirements struct {
		Resources []requirement `json:"requiredResources"`
		Schemas   []requirement `json:"requiredSchemas"`
	} `json:"requirements"`
}

type credential struct {
	Name      string                    `json:"name"`
	Source    string                    `json:"source"`
	SecretRef *v1alpha1.SecretReference `json:"secretRef"`
}

type requirement struct {
	typeRef
	RequirementName string            `json:"requirementName"`
	Namespace       string            `json:"namespace"`
	Name            string            `json:"name"`
	MatchLabels     map[string]string `json:"matchLabels"`
}

func readComposition(object *unstructured.Unstructured) (*composition, *Note) {
	c, unknown, problem := decode[composition](object)
	switch {
	case problem != nil:
		return nil, problem
	case c.Spec.CompositeTypeRef.gvk().Group == "" || c.Spec.CompositeTypeRef.Kind == "":
		return nil, fatal(object, "spec.compositeTypeRef", "expected the apiVersion and the kind of a composite resource")
	case c.Spec.Mode == "Resources", c.Spec.Mode == "" && slices.Contains(unknown, "spec.resources"):
		return nil, fatal(object, "spec.resources", "only pipelines can be imported: convert this Composition by Crossplane 1.20's crossplane beta convert pipeline-composition")
	case len(c.Spec.Pipeline) == 0:
		return nil, fatal(object, "spec.pipeline", "expected at least one step")
	}
	c.object, c.unknown = object, unknown
	return c, nil
}

// autoReady only says that a resource is ready if its condition Ready is true. krop does that itself.
const autoReady = "auto-ready"

// addSteps adds the steps of a Composition to the pipeline, and the resources that they name to the blueprint.
func (b *builder) addSteps(c *composition) error {
	b.loseFields(c.object, c.unknown)
	for i, from := range c.Spec.Pipeline {
		at := fmt.Sprintf("spec.pipeline[%d]", i)
		to := v1alpha1.PipelineStep{Name: from.Step, Function: FunctionName(from.FunctionRef.Name), Input: from.Input}
		if to.Function == autoReady && len(c.Spec.Pipeline) > 1 {
			b.note(c.object, at, "this step is left out: krop reads the readiness of children itself")
			continue
		}
		if b.selector != "" {
			to.Name = label(c.object.GetName()) + "-" + to.Name
			to.IncludeWhen = b.includeWhen(c)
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

// addCredentials reads Secrets in the provider's workspace, where no consumer can change them.
func (b *builder) addCredentials(to *v1alpha1.PipelineStep, credentials []credential) {
	for _, c := range credentials {
		if c.SecretRef == nil || c.Source == "None" {
			continue
		}
		to.Credentials = with(to.Credentials, c.Name, b.addRead(identifier(c.Name, "credential")+"Secret", v1alpha1.Resource{
			Target: v1alpha1.TargetProvider, IncludeWhen: to.IncludeWhen,
			ExternalRef: &v1alpha1.ExternalRef{
				APIVersion: "v1", Kind: "Secret", Metadata: v1alpha1.ExternalRefMetadata{Namespace: c.SecretRef.Namespace, Name: c.SecretRef.Name},
			},
		}))
	}
}

func (b *builder) addRequiredResources(to *v1alpha1.PipelineStep, requirements []requirement) (err error) {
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

func (b *builder) addRequiredSchemas(to *v1alpha1.PipelineStep, requirements []requirement, lose func(int, string)) {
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

func with(names map[string]string, name, id string) map[string]string {
	out := map[string]string{name: id}
	maps.Copy(out, names)
	return out
}

// differences are words in the input of a step that show that it relies on something that krop lacks.
var differences = []struct {
	words   []string
	message string
}{
	{[]string{"matchControllerRef"}, "matchControllerRef finds no sibling, since children have no controller reference: select by a label that is unique across consumers, which crossplane.io/composite is not"},
	{[]string{"onnectionDetails"}, "children have no connection details: copy their Secrets to the consumer with an externalRef and a template"},
	{[]string{"claimRef", "crossplane.io/claim-name"}, "there are no claims: read the name and the namespace of the instance"},
	{[]string{`"source":"FileSystem"`}, "the templates are in the function's file system: give it these files, or put them into the input"},
}

func (b *builder) noteInput(object *unstructured.Unstructured, at string, s step) {
	if s.Input == nil {
		return
	}
	for _, difference := range differences {
		if slices.ContainsFunc(difference.words, func(word string) bool { return bytes.Contains(s.Input.Raw, []byte(word)) }) {
			b.note(object, at+".input", difference.message)
		}
	}
}
