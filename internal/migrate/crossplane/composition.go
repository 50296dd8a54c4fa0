package crossplane

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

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
		SecretsNamespace string  `json:"writeConnectionSecretsToNamespace"`
		DeletionPolicy   string  `json:"deletionPolicy"`

		// Only Crossplane 1.x has these.
		Environment environment       `json:"environment"`
		PatchSets   []patchSet        `json:"patchSets"`
		Resources   []patchedResource `json:"resources"`
		Store       nameRef           `json:"publishConnectionDetailsWithStoreConfigRef"`
	} `json:"spec"`

	object *unstructured.Unstructured
	// unknown are the paths of all other fields.
	unknown []string
	// objects are those in the steps' inputs, and usages those that were removed from there.
	objects, usages []*object
	notes           []Note
}

type step struct {
	Step        string  `json:"step"`
	FunctionRef nameRef `json:"functionRef"`
	// Image takes the place of FunctionRef since Crossplane 2.5.
	Image        string                `json:"function"`
	Input        *runtime.RawExtension `json:"input"`
	Credentials  []credential          `json:"credentials"`
	Requirements struct {
		Resources []requirement `json:"requiredResources"`
		Schemas   []requirement `json:"requiredSchemas"`
	} `json:"requirements"`

	// at is the step's path. If it is converted from fields of Crossplane 1.x, it is theirs.
	at        string
	converted bool
	found     findings
}

type credential struct {
	Name      string                    `json:"name"`
	Source    string                    `json:"source"`
	SecretRef *v1alpha1.SecretReference `json:"secretRef"`
	// ResolvePolicy is Required or Optional.
	ResolvePolicy string `json:"resolvePolicy"`
}

type requirement struct {
	typeRef
	RequirementName string            `json:"requirementName"`
	Namespace       string            `json:"namespace"`
	Name            string            `json:"name"`
	MatchLabels     map[string]string `json:"matchLabels"`
}

// readComposition looks for its Functions among all objects.
func readComposition(object *unstructured.Unstructured, all []*unstructured.Unstructured) (*composition, *Note) {
	c, unknown, problem := decode[composition](object)
	switch {
	case problem != nil:
		return nil, problem
	case c.Spec.CompositeTypeRef.gvk().Group == "" || c.Spec.CompositeTypeRef.Kind == "":
		return nil, fatal(object, "spec.compositeTypeRef", "expected the apiVersion and the kind of a composite resource")
	case !slices.Contains([]string{"", "Pipeline", "Resources"}, c.Spec.Mode):
		return nil, fatal(object, "spec.mode", "expected Pipeline or Resources")
	case c.hasResourcesMode() && len(c.Spec.Resources) == 0:
		return nil, fatal(object, "spec.resources", "expected at least one resource")
	case !c.hasResourcesMode() && len(c.Spec.Pipeline) == 0:
		return nil, fatal(object, "spec.pipeline", "expected at least one step")
	}
	c.object, c.unknown = object, unknown
	for i := range c.Spec.Pipeline {
		s := &c.Spec.Pipeline[i]
		s.at = fmt.Sprintf("spec.pipeline[%d]", i)
		s.nameImage(all)
		if name := FunctionName(s.FunctionRef.Name); autoReadyName.MatchString(cmp.Or(ImageOf(name, all), name)) {
			s.FunctionRef.Name = v1alpha1.FunctionAutoReady
		}
	}
	c.warnOfIgnored()
	err := c.convertToSteps()
	if c.inspectSteps(); err == nil {
		err = c.removeUsages()
	}
	if err != nil {
		return nil, fatal(object, "spec", fmt.Sprintf("this is no valid Composition: %v", err))
	}
	return c, nil
}

// autoReadyName matches the usual names and images of function-auto-ready.
var autoReadyName = regexp.MustCompile(`auto-?ready($|[:@]|-v?\d|-fn$|-function$)`)

func (c *composition) warn(at, message string) {
	c.notes = append(c.notes, Note{Object: c.object, Field: at, Message: message})
}

func (c *composition) warnOfIgnored() {
	if store := c.Spec.Store.Name; store != "" && store != "default" {
		c.warn("spec.publishConnectionDetailsWithStoreConfigRef", "krop writes connection details only to a Secret: copy them to your store from there")
	}
	if c.Spec.DeletionPolicy == "Pipeline" {
		c.warn("spec.deletionPolicy", "krop calls no function during a deletion: for a last step such as a backup, add a resource with beforeDeletion")
	}
	if len(c.Spec.Resources) > 0 && len(c.Spec.Pipeline) > 0 {
		c.warn("spec.mode", "only one of resources and pipeline is imported, here for the mode "+cmp.Or(c.Spec.Mode, "Resources")+": remove the other")
	}
	for i := range c.Spec.Pipeline {
		if s := &c.Spec.Pipeline[i]; s.FunctionRef.Name == v1alpha1.FunctionAutoReady && s.Input != nil {
			c.warn(s.inputAt(), "krop's own auto-ready takes no input: write other checks as readyWhen")
			s.Input = nil
		}
	}
}

// addSteps adds the steps of a Composition to the pipeline, and the resources that they name to the blueprint.
func (b *builder) addSteps(c *composition) error {
	b.loseFields(c.object, c.unknown)
	b.warnOfCollisions(c)
	b.warnOfProviderConfigs(c)
	b.warnOfUnknownTargets(c)
	if len(c.objects) > 0 && !slices.ContainsFunc(c.Spec.Pipeline, func(s step) bool { return !s.found.neverReady }) {
		b.note(c.object, "spec.pipeline", "no step says that an object is ready, so no instance will be: add a last step with the function auto-ready")
	}
	for _, from := range c.Spec.Pipeline {
		input, err := b.prunedInput(c, from)
		if err != nil {
			return err
		}
		at := from.at
		to := v1alpha1.PipelineStep{Name: from.Step, Function: FunctionName(from.FunctionRef.Name), Input: input}
		if b.selector != "" {
			to.Name = label(c.object.GetName()) + "-" + to.Name
			to.IncludeWhen = b.includeWhen(c)
		}
		to.Name = b.stepName(to.Name)
		b.addCredentials(&to, from.Credentials)
		if err := b.addRequiredResources(&to, from.Requirements.Resources); err != nil {
			return err
		}
		b.addRequiredSchemas(&to, from.Requirements.Schemas, func(i int, message string) {
			b.note(c.object, fmt.Sprintf("%s.requirements.requiredSchemas[%d]", at, i), message)
		})
		warn := func(message string) { b.note(c.object, at, message) }
		if err := b.addReads(from.found.reads, to.IncludeWhen, warn); err != nil {
			return err
		}
		for _, advice := range from.found.advice {
			warn(advice)
		}
		for _, id := range slices.Sorted(maps.Values(to.Credentials)) {
			warn(fmt.Sprintf("the resource %q reads a Secret in your workspace: copy it there", id))
		}
		b.spec.Pipeline.Steps = append(b.spec.Pipeline.Steps, to)
	}
	return nil
}

// maxStepName leaves room for a number within the 63 characters that the compiler accepts.
const maxStepName = 60

func (b *builder) stepName(wanted string) string {
	return unique(strings.ToValidUTF8(wanted[:min(len(wanted), maxStepName)], ""), func(name string) bool {
		return slices.ContainsFunc(b.spec.Pipeline.Steps, func(s v1alpha1.PipelineStep) bool { return s.Name == name })
	})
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
				Optional: c.ResolvePolicy == "Optional",
			},
		}))
	}
}

func (b *builder) addRequiredResources(to *v1alpha1.PipelineStep, requirements []requirement) error {
	for _, r := range requirements {
		id, err := b.addRequirement("required"+upperFirst(identifier(r.RequirementName, "")), r, to.IncludeWhen)
		if err != nil {
			return err
		}
		to.RequiredResources = with(to.RequiredResources, r.RequirementName, id)
	}
	return nil
}

func (b *builder) addRequiredSchemas(to *v1alpha1.PipelineStep, requirements []requirement, lose func(int, string)) {
	for i, r := range requirements {
		id := b.idOfKind[r.gvk()]
		if b.Owns(r.gvk().GroupKind()) {
			id = "schema"
		}
		if id == "" {
			lose(i, "this schema is not sent: add a resource of this kind, and name it in the step's requiredSchemas")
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
