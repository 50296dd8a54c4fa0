package engine

import (
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Conversion converts instances between the versions of their kind. Implementations are immutable and safe for concurrent use.
type Conversion interface {
	// Convert returns the spec that an instance has in another version, without that version's defaults. It neither changes the instance
	// nor shares memory with it. One of the two versions is the blueprint's apiVersion. If expressions fail, the error says which, and
	// their fields are left out.
	Convert(instance *unstructured.Unstructured, version string) (spec map[string]any, err error)
	// Default fills in the defaults of an earlier version.
	Default(spec map[string]any, version string)
	// Hash identifies the expressions.
	Hash() string
}

// VersionPath is where a blueprint has the fields of a version.
func VersionPath(schema *v1alpha1.Schema, version string) *field.Path {
	path := field.NewPath("spec", "schema")
	for i, previous := range schema.PreviousVersions {
		if previous.APIVersion == version {
			return path.Child("previousVersions").Index(i)
		}
	}
	return path
}

// APIVersion is the version that the program's expressions read instances in.
func (p *Program) APIVersion() string {
	if p.CRD == nil || len(p.CRD.Spec.Versions) == 0 {
		return ""
	}
	return p.CRD.Spec.Versions[0].Name
}

// ForInstancesOf is the program for instances that are in the version of the blueprint's current program. A revision of another version reads
// converted copies of them. Its status needs no conversion: all versions have the same. It exposes no more messages than the current one,
// and reserves no fewer names.
func (p *Program) ForInstancesOf(current *Program) *Program {
	if p = p.exposingAtMost(current).reservingAtLeast(current); p.APIVersion() == current.APIVersion() {
		return p.servedAs(current)
	}
	converted := *p
	converted.Graph = convertedGraph{Graph: p.Graph, conversion: current.Conversion, version: p.APIVersion()}
	return converted.servedAs(current)
}

// convertedGraph evaluates the expressions of a graph for instances in another version.
type convertedGraph struct {
	Graph
	conversion Conversion
	version    string
	served     *apiextensionsv1.CustomResourceDefinition // nil for the newest revision
}

// Start implements Graph.
func (g convertedGraph) Start(instance *unstructured.Unstructured) (Evaluation, error) {
	converted, err := g.convert(instance)
	if err != nil {
		return nil, err
	}
	return g.Graph.Start(converted)
}

func (g convertedGraph) convert(instance *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if g.conversion == nil {
		return nil, fmt.Errorf("the instance's revision is of version %s, which the blueprint no longer has", g.version)
	}
	spec, err := g.conversion.Convert(instance, g.version)
	if err != nil {
		return nil, fmt.Errorf("the instance can't be converted to version %s, which its revision is of: %w", g.version, err)
	}
	g.conversion.Default(spec, g.version)
	copied := &unstructured.Unstructured{Object: make(map[string]any, len(instance.Object))}
	for key, value := range instance.Object {
		copied.Object[key] = value
	}
	gvk := instance.GroupVersionKind()
	gvk.Version = g.version
	copied.SetGroupVersionKind(gvk)
	copied.Object["spec"] = spec
	return copied, nil
}

// FieldsRead implements Graph. A converted instance is reconciled after any change of a child.
func (convertedGraph) FieldsRead(schema.GroupVersionKind) [][]string { return [][]string{{}} }

// failAll completes the plan of an instance that can't be converted. All nodes fail, so that no child is changed or deleted.
func (p *planner) failAll(plan *Plan, input PlanInput) {
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.BeforeDeletion > 0 && input.Deleting == nil {
			node.Outcome = Ignored
		} else {
			node.decide(plan.startFailure(node.ID))
		}
	}
	if input.Deleting == nil {
		plan.StatusError = plan.startFailure("")
	}
}

func (p *Plan) startFailure(id v1alpha1.NodeID) error {
	return &ExpressionError{Node: id, Message: p.startError.Error(), Cause: p.startError}
}
