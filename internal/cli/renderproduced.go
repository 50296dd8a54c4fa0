package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// invalidChild is a produced object that doesn't fit the schema of its kind.
type invalidChild struct {
	node  *engine.NodePlan
	child *engine.Child
	errs  field.ErrorList
}

// invalidProduced checks the objects of functions, which the compiler has never seen. As on a server, the child of a composite may lack
// values that a valid sibling can still bring.
func (d *document) invalidProduced(pipeline *engine.Pipeline, plan *engine.Plan, instance *unstructured.Unstructured) (problems []problem) {
	var invalid []invalidChild
	hasValidSibling := false
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if !node.Produced || len(node.Children) == 0 {
			continue
		}
		check, err := checkFor(node.Node, pipeline.Schemas[node.GVK])
		if err != nil {
			problems = append(problems, d.warning("", fmt.Sprintf("resource %q: its objects are not checked: %v", node.ID, err)))
			continue
		}
		for j := range node.Children {
			child := &node.Children[j]
			if errs := check(withoutMarks(child.Object, instance)); len(errs) > 0 {
				invalid = append(invalid, invalidChild{node, child, errs})
			} else if !composite.IsConnectionKey(child.ProducedKey) {
				hasValidSibling = true
			}
		}
	}
	for _, each := range invalid {
		report, state := d.problem, "is invalid"
		if hasValidSibling && each.mayBecomeValid(pipeline, instance) {
			report, state = d.warning, "is not valid yet, and waits for other children"
		}
		for _, err := range each.errs {
			problems = append(problems, report("", fmt.Sprintf("resource %q: object %q %s: %s", each.node.ID, each.child.ProducedKey, state, withField(err))))
		}
	}
	return problems
}

func withField(err *field.Error) string {
	if err.Field == noField {
		return err.Detail
	}
	return err.Error()
}

func (c invalidChild) mayBecomeValid(pipeline *engine.Pipeline, instance *unstructured.Unstructured) bool {
	rejected := composite.Rejected{
		Object: c.child.Object, Instance: instance, Key: c.child.ProducedKey,
		Causes: apierrors.NewInvalid(c.node.GVK.GroupKind(), c.child.Key.Name, c.errs).Status().Details.Causes,
	}
	for _, step := range pipeline.Steps {
		if step.Function != v1alpha1.FunctionAutoReady {
			rejected.Inputs = append(rejected.Inputs, step.Input)
		}
	}
	return c.node.Composed && rejected.MayBecomeValid()
}

// checkFor returns the check of a node's objects. Custom resources get all that their server does, with defaults and rules.
func checkFor(node *engine.Node, schema *spec.Schema) (func(*unstructured.Unstructured) field.ErrorList, error) {
	if builtin.IsBuiltIn(node.GVK) {
		return func(object *unstructured.Unstructured) field.ErrorList { return checkBuiltIn(object, schema) }, nil
	}
	of, err := customKind(node, *schema)
	return func(object *unstructured.Unstructured) field.ErrorList {
		_, errs := admit(of, object, budget.ChildBytes)
		return errs
	}, err
}

// checkBuiltIn finds missing and unknown fields, and wrong types. The other rules of Kubernetes' kinds are only in its server.
func checkBuiltIn(object *unstructured.Unstructured, schema *spec.Schema) field.ErrorList {
	errs := validation.ValidateCustomResource(nil, object.Object, validation.NewSchemaValidatorFromOpenAPI(schema))
	errs = slices.DeleteFunc(errs, func(err *field.Error) bool { return err.Type != field.ErrorTypeRequired })
	body, err := object.MarshalJSON()
	if err == nil && scheme.Scheme.Recognizes(object.GroupVersionKind()) {
		_, _, err = serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer().Decode(body, nil, nil)
	}
	if err != nil {
		errs = append(errs, invalidAt(nil, err)...)
	}
	return errs
}

// customKind makes a kind from its published schema. A definition doesn't describe metadata.
func customKind(node *engine.Node, schema spec.Schema) (*kind.Kind, error) {
	schema.Properties = maps.Clone(schema.Properties)
	delete(schema.Properties, "metadata")
	written, err := json.Marshal(schema)
	if err != nil {
		return nil, err
	}
	root := &apiextensionsv1.JSONSchemaProps{}
	if err := json.Unmarshal(written, root); err != nil {
		return nil, err
	}
	definition := apiextensionsv1.CustomResourceDefinitionSpec{
		Group: node.GVK.Group, Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: node.GVK.Kind, Plural: node.GVR.Resource},
		Scope: apiextensionsv1.ClusterScoped,
		Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
			Name: node.GVK.Version, Served: true, Storage: true, Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: root},
		}},
	}
	if node.Namespaced {
		definition.Scope = apiextensionsv1.NamespaceScoped
	}
	return kind.New(&apiextensionsv1.CustomResourceDefinition{Spec: definition})
}
