package v1alpha1

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
)

// Marks that composition functions rely on. The names are Crossplane's.
const (
	// AnnotationProducedKey has the key under which a function has returned a child.
	AnnotationProducedKey = "crossplane.io/composition-resource-name"
	// LabelComposite has the name of the instance. Produced children have it, and so does the instance that functions get.
	LabelComposite = "crossplane.io/composite"
)

// Reasons of rows and events about a pipeline.
const (
	// ReasonPipelineFailed says that a function has returned a fatal result, or an answer that can't be used. The produced children
	// stay as they are.
	ReasonPipelineFailed = "PipelineFailed"
	// ReasonFunctionUnavailable says that a function has not answered. The produced children stay as they are, and krop tries again.
	ReasonFunctionUnavailable = "FunctionUnavailable"
	// ReasonFunctionResult is that of a function's result that names no reason itself.
	ReasonFunctionResult = "FunctionResult"
)

// Pipeline is a sequence of composition functions. Its objects become children of the resources that have produced.
type Pipeline struct {
	// composite runs the pipeline by Crossplane's rules. Functions get a composite resource whose name is unique across consumers, and
	// the connection details of its children. A child is only ready if a function says so.
	//
	// +optional
	Composite *Composite `json:"composite,omitempty"`

	// reads are the ids of the resources whose objects functions may ask for. Functions can't read anything else.
	//
	// +optional
	// +listType=atomic
	Reads []string `json:"reads,omitempty"`

	// steps run in this order. Each one gets what the one before has returned.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:MinItems=1
	// +listType=atomic
	Steps []PipelineStep `json:"steps"`
}

// Functions returns the names of the Functions that the steps call, sorted. The pipeline may be nil.
func (p *Pipeline) Functions() []string {
	if p == nil {
		return nil
	}
	names := make([]string, 0, len(p.Steps))
	for i := range p.Steps {
		if name := p.Steps[i].Function; p.Composite == nil || name != FunctionAutoReady {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// PipelineStep is one call of a function.
type PipelineStep struct {
	// name identifies the step in messages. It is unique in the pipeline.
	//
	// +kubebuilder:validation:Required
	Name string `json:"name"`

	// function is the name of a Function in the blueprint's workspace. With composite, auto-ready is built in.
	//
	// +kubebuilder:validation:Required
	Function string `json:"function"`

	// input is passed to the function as it is. krop evaluates no ${} in it.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Input *runtime.RawExtension `json:"input,omitempty"`

	// credentials maps the name of a credential to the id of a resource that is one Secret. The function gets its data.
	//
	// +optional
	Credentials map[string]string `json:"credentials,omitempty"`

	// requiredResources maps the name of a requirement to the id of a resource. The function gets its objects without asking.
	//
	// +optional
	RequiredResources map[string]string `json:"requiredResources,omitempty"`

	// requiredSchemas maps the name of a requirement to the id of a resource, or to "schema" for the instance. The function gets the
	// OpenAPI schema of its kind without asking.
	//
	// +optional
	RequiredSchemas map[string]string `json:"requiredSchemas,omitempty"`

	// includeWhen are ${} expressions that must all be true for the step to run.
	//
	// +optional
	// +listType=atomic
	IncludeWhen []string `json:"includeWhen,omitempty"`
}

// Produced says which objects of the pipeline are the children of a resource. An object goes to the first resource that matches.
type Produced struct {
	// apiVersion of the objects, such as v1 or apps/v1.
	//
	// +kubebuilder:validation:Required
	APIVersion string `json:"apiVersion"`

	// kind of the objects.
	//
	// +kubebuilder:validation:Required
	Kind string `json:"kind"`

	// namespace of the objects, whatever the function says. The default is the instance's, in the consumer's workspace and with
	// isolated namespaces. Elsewhere, a namespaced kind needs it. May hold ${} expressions. With a cluster-scoped composite, the default
	// is the namespace that the function sets.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// keys are patterns for the names under which the pipeline returns the objects. * stands for any text. The default is all keys.
	//
	// +optional
	// +listType=atomic
	Keys []string `json:"keys,omitempty"`

	// after are the ids of resources that must exist and satisfy their readyWhen before these objects are written. They are deleted
	// after these objects.
	//
	// +optional
	// +listType=atomic
	After []string `json:"after,omitempty"`
}
