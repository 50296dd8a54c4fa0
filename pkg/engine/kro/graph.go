package kro

import (
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"github.com/kubernetes-sigs/kro/pkg/graph/schema"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// compiledGraph is a compiled blueprint in the form that evaluations need. Immutable.
type compiledGraph struct {
	provider  logicalcluster.Name
	blueprint string
	// host selects the instance's Host; nil if the blueprint has no such expression.
	host *hostSelection
	// isolates says that templates on the host see the isolated namespace as the instance's.
	isolates bool
	limits   Limits
	nodes    map[v1alpha1.NodeID]*node
	status   *template
	// conditions are the author's, each giving a condition or a list of them.
	conditions []*expression
	// instance is the blueprint's own kind, without status.
	instance *kindType
	// spec is the schema of the spec that expressions read, with its defaults.
	spec *fieldSchema
	// visible is the spec without the fields that a rollback has kept; nil if there was none, and no schema.from.
	visible *structuralschema.Structural
	// steps are those of the pipeline. If there is one, nodes also has one that stands for its variable.
	steps []compiledStep
}

func (g *compiledGraph) nodeOf(r *resource) *node { return g.nodes[v1alpha1.NodeID(r.ID)] }

// node is one resource with its expressions. Immutable.
type node struct {
	engine.Node
	types    *kindType
	template *template
	include  []*expression
	ready    []*expression
	axes     []axis
	renewals []renewal
	// repeatOn has no key. Its text is empty if the resource has none.
	repeatOn renewal
	// after are the nodes that it waits for unless they are left out.
	after []v1alpha1.NodeID
	// follows are the nodes that the author has named in after. Their status must not be outdated either.
	follows []v1alpha1.NodeID
	// readNodes is engine.Traits.Reads.
	readNodes []v1alpha1.NodeID
	// mayBeAbsent is engine.Traits.MayBeAbsent.
	mayBeAbsent bool
	// taken is set if the instance's fields come from this node's kind.
	taken *passedSpec
	// openNames is engine.Traits.OpenNames.
	openNames string
}

// isList says whether other nodes see a list in this one.
func (n *node) isList() bool { return n.Collection || n.Selects }

// observedSchema is the schema of what other nodes see of this one: a collection and a selection are lists.
func (n *node) observedSchema() *spec.Schema {
	if !n.isList() {
		return n.types.schema
	}
	return schema.NewCache().WrapAsList(n.types.schema)
}

// axis is one axis of a forEach: a variable, and the list that its values are from.
type axis struct {
	name string
	list *expression
}

// listOf returns the list that a forEach variable is from; nil for other names.
func (n *node) listOf(name string) *expression {
	if n == nil {
		return nil
	}
	for _, axis := range n.axes {
		if axis.name == name {
			return axis.list
		}
	}
	return nil
}

// template is an object with the places where values go.
type template struct {
	object map[string]any
	// size of the object, in bytes as JSON.
	size   int
	fields []templateField
}

type templateField struct {
	// taken is set for a field of the status that schema.from chooses. Its expression gives the whole child.
	taken *takenStatus

	path       string
	segments   []fieldpath.Segment
	expression *expression
	// perItem is set where the value depends on the forEach variables.
	perItem bool
	// readsOwnName is set where it depends on the final name of the object.
	readsOwnName bool
}

// Start implements engine.Graph.
func (g *compiledGraph) Start(instance *unstructured.Unstructured) (engine.Evaluation, error) {
	return g.start(instance), nil
}

func (g *compiledGraph) start(instance *unstructured.Unstructured) *evaluation {
	instance = g.withoutKept(instance)
	return &evaluation{
		graph:    g,
		instance: instance,
		schema:   g.instance.value(withoutStatus(instance.Object)),
		states:   make(map[v1alpha1.NodeID]*state, len(g.nodes)),
		meter:    newMeter(g.limits, instance.GetAnnotations()[v1alpha1.AnnotationConsumerCluster]),
	}
}

// StopIf takes engine.PlanInput.Abandoned.
func (ev *evaluation) StopIf(abandoned func() bool) { ev.meter.abandoned = abandoned }

// withoutStatus is what expressions see of the instance: they may not depend on what they make.
func withoutStatus(object map[string]any) map[string]any {
	out := make(map[string]any, len(object))
	for key, value := range object {
		if key != "status" {
			out[key] = value
		}
	}
	return out
}

// metadataReads returns the fields of the instance's metadata that expressions read; see engine.Program.
func (g *compiledGraph) metadataReads() [][]string {
	var reads [][]string
	for _, e := range g.expressions() {
		for _, chain := range e.paths {
			if chain.root != graph.SchemaVarName {
				continue
			}
			switch fields := chain.fields(); {
			case len(fields) == 0:
				reads = append(reads, nil)
			case fields[0] == "metadata":
				reads = append(reads, fields[1:])
			}
		}
	}
	slices.SortFunc(reads, slices.Compare)
	return slices.CompactFunc(reads, slices.Equal)
}

// expressions returns all expressions of the program.
func (g *compiledGraph) expressions() []*expression {
	all := slices.Clone(g.conditions)
	if g.host != nil {
		all = append(all, g.host.expression)
	}
	templates := []*template{g.status}
	for _, n := range g.nodes {
		all = append(all, slices.Concat(n.include, n.ready)...)
		for _, axis := range n.axes {
			all = append(all, axis.list)
		}
		for _, renewal := range append(slices.Clip(n.renewals), n.repeatOn) {
			if renewal.expression != nil {
				all = append(all, renewal.expression)
			}
		}
		templates = append(templates, n.template)
	}
	for _, t := range templates {
		for _, field := range t.fields {
			all = append(all, field.expression)
		}
	}
	return all
}
