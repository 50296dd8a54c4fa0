package kro

import (
	"fmt"
	"slices"

	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types/ref"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// chooser says who determines a name. For a name of several parts, the highest counts.
type chooser int

const (
	byAuthor chooser = iota
	// byController is a field of a child that its template doesn't set. It may or may not come from the consumer.
	byController
	byConsumer
	// byKrop is a part that no two consumers have in common: a hashed name, a UID, or the id of a workspace.
	byKrop
)

// either is the chooser of a name that is one of two.
func either(a, b chooser) chooser {
	if a == byKrop || b == byKrop {
		return min(a, b)
	}
	return max(a, b)
}

// choosers follows names through the expressions of a graph without cycles.
type choosers struct {
	*checker
	graph *compiledGraph
	// instanceSpec has the enums, which the schema for expressions lacks.
	instanceSpec *apiextensionsv1.JSONSchemaProps
	known        map[*expression]chooser
}

func (c *compilation) checkShared(r *resource) {
	if r.Shared && r.Target == v1alpha1.TargetConsumer {
		c.reject(field.Forbidden(r.path.Child("shared"), c.about(r, "", "only a resource with the target provider or host can be shared")))
	}
}

// isManaged is engine.Node.Managed. Revisions of early releases have no categories, so the schema counts too.
func (r *resource) isManaged() bool {
	if r.kind == nil || r.ExternalRef != nil || r.Target == v1alpha1.TargetConsumer {
		return false
	}
	if r.kind.Managed || r.kind.Schema == nil {
		return r.kind.Managed
	}
	return looksManaged(r.kind.Schema)
}

func looksManaged(kind *spec.Schema) bool {
	fields := kind.Properties["spec"].Properties
	_, hasParameters := fields["forProvider"]
	_, hasConfig := fields["providerConfigRef"]
	return hasParameters && hasConfig
}

// guardReferences finds the references that may lead two consumers to one object. It sets Guarded, and returns the warnings.
func (x *checker) guardReferences(compiled *compiledGraph, spec *apiextensionsv1.JSONSchemaProps, nodes []engine.Node) (warnings []engine.Warning) {
	names := choosers{x, compiled, spec, map[*expression]chooser{}}
	for i := range nodes {
		n, r := &nodes[i], x.byID[string(nodes[i].ID)]
		if !n.External || n.Target == v1alpha1.TargetConsumer || n.Isolated || r.Shared {
			continue
		}
		by := names.ofField(compiled.nodeOf(r), []string{"metadata"})
		n.Guarded = r.isSecret() && !n.Selects && (by == byConsumer || by == byController)
		if by == byConsumer {
			warnings = append(warnings, engine.Warning{Field: r.body().Child("metadata").String(), Fault: r.leak("reference"), Message: x.about(r, "", fmt.Sprintf(
				"consumers choose which %s this reads on the %s plane, so one can read another's: build the name from %s, or set shared: true on this resource",
				n.GVK.Kind, n.Target, uniquePart(n, nodes)))})
		}
	}
	return warnings
}

// uniquePart suggests an expression for the name of a reference.
func uniquePart(reference *engine.Node, nodes []engine.Node) string {
	for _, n := range nodes {
		if slices.Contains(reference.DependsOn, n.ID) && !slices.Contains(reference.Dispensable, n.ID) && hasHashedNames(&n) && !n.Collection {
			return fmt.Sprintf("${%s.metadata.name}, which has a hash", n.ID)
		}
	}
	return "${uniqueName}, or from a child's metadata.name on that plane"
}

func hasHashedNames(n *engine.Node) bool {
	return !n.External && n.Target != v1alpha1.TargetConsumer && !n.HasExactNames()
}

// ofField is the chooser of what a node's template has at a path.
func (c choosers) ofField(n *node, words []string) (by chooser) {
	for _, f := range n.template.fields {
		if overlaps(words, pathWords(f.path)) {
			by = max(by, c.ofExpression(n, f.expression))
		}
	}
	return by
}

func (c choosers) ofExpression(n *node, e *expression) chooser {
	by, isKnown := c.known[e]
	if !isKnown {
		by = c.ofSyntax(n, c.syntax[e])
		c.known[e] = by
	}
	return by
}

func (c choosers) ofSyntax(n *node, expr celast.Expr) (by chooser) {
	switch call := expr.AsCall(); call.FunctionName() {
	case operators.Conditional:
		return either(c.ofSyntax(n, call.Args()[1]), c.ofSyntax(n, call.Args()[2]))
	case operators.Index:
		if table := call.Args()[0]; table.Kind() == celast.MapKind && len(paths(table)) == 0 { // the key only picks one of the author's constants
			return byAuthor
		}
	case "orValue":
		return either(c.ofSyntax(n, call.Target()), c.ofSyntax(n, call.Args()[0]))
	case operators.Add:
		return max(c.ofSyntax(n, call.Args()[0]), c.ofSyntax(n, call.Args()[1]))
	}
	for _, chain := range paths(expr) {
		by = max(by, c.ofChain(n, chain))
	}
	return by
}

func (c choosers) ofChain(n *node, chain path) chooser {
	switch other, list := c.graph.nodes[v1alpha1.NodeID(chain.root)], n.listOf(chain.root); {
	case chain.root == graph.SchemaVarName:
		return c.ofInstance(n, chain)
	case c.isUniqueName(chain.root):
		return byKrop
	case list != nil:
		return c.ofExpression(n, list)
	case chain.root == n.ownVariable():
		return c.ofObject(n, chain)
	case other == nil || other.template == nil:
		return byController
	case other.isList() && len(chain.steps) > 0:
		return c.ofObject(other, path{steps: chain.steps[1:]})
	default:
		return c.ofObject(other, chain)
	}
}

const uidPath = "metadata.uid"

func (c choosers) ofInstance(reader *node, chain path) chooser {
	if at := chain.String(); at == uidPath || at == namespacePath && c.graph.isolates && reader.Target == v1alpha1.TargetHost ||
		slices.Equal(chain.fields(), []string{"metadata", "annotations", v1alpha1.AnnotationConsumerCluster}) {
		return byKrop
	}
	schema := apiextensionsv1.JSONSchemaProps{Properties: map[string]apiextensionsv1.JSONSchemaProps{"spec": *c.instanceSpec}}
	for _, s := range chain.steps {
		schema = schema.Properties[s.field]
	}
	if len(schema.Enum) > 0 || schema.Type == "boolean" {
		return byAuthor
	}
	return byConsumer
}

// ofObject is the chooser of a field in one object of a node.
func (c choosers) ofObject(n *node, chain path) chooser {
	at := chain.String()
	switch {
	case at == uidPath && (!n.External || n.Target == v1alpha1.TargetConsumer), at == namePath && hasHashedNames(&n.Node),
		n.Isolated && (at == namespacePath || at == namePath && !n.Namespaced):
		return byKrop
	case n.External && n.Target == v1alpha1.TargetConsumer:
		return byConsumer
	case n.External:
		return c.ofField(n, []string{"metadata"})
	}
	by := c.ofField(n, pathWords(at))
	_, isLiteral, _ := unstructured.NestedString(n.template.object, chain.fields()...)
	switch {
	case isLiteral:
		return by
	case by == byKrop: // that may be another part of the object than the one that is used
		return byController
	default:
		return max(by, byController)
	}
}

// Expected renders the name of a reference from the children as they are planned, whether or not they exist or are ready.
func (ev *evaluation) Expected(id v1alpha1.NodeID) (name types.NamespacedName, err error) {
	n := ev.graph.nodes[id]
	planned := &evaluation{graph: ev.graph, instance: ev.instance, schema: ev.schema, states: map[v1alpha1.NodeID]*state{}, meter: ev.meter}
	defer func() { ev.meter = planned.meter }()
	for _, dependency := range n.DependsOn {
		if s := ev.state(dependency); len(s.objects) > 0 {
			planned.Observe(dependency, s.objects)
		} else {
			planned.states[dependency] = &state{value: s.value, ignored: s.ignored, absent: s.absent, standIn: s.standIn}
		}
	}
	err = planned.step(id, func() error {
		object, err := planned.renderOne(n, planned.templateScope(n), map[string]ref.Val{})
		if err == nil {
			name = types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
		}
		return err
	})
	return name, err
}
