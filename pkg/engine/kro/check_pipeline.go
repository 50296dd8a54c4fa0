package kro

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kubernetes-sigs/kro/pkg/graph"
	kroschema "github.com/kubernetes-sigs/kro/pkg/graph/schema"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// pipelineName is the variable that has the pipeline's status. Blueprints without a pipeline may use it as an id.
	pipelineName = string(engine.PipelineID)
	// maxPatterns bounds the keys of a produced resource. Each is compared with each key of an answer, for each plan.
	maxPatterns = 100
)

func pipelinePath() *field.Path { return field.NewPath("spec", "pipeline") }

// checkProduced checks a produced resource. Its object is like a template of the kind and the namespace.
func (c *compilation) checkProduced(r *resource) {
	if r.ExternalRef != nil || !isAbsent(r.Template) {
		c.reject(field.Invalid(r.path, field.OmitValueType{}, c.about(r, "", "a resource with produced has neither template nor externalRef")))
		return
	}
	if c.spec.Pipeline == nil {
		c.reject(field.Required(pipelinePath(), c.about(r, "", "produced takes its objects from the pipeline")))
	}
	if len(r.ForEach) > 0 {
		c.reject(field.Forbidden(r.path.Child("forEach"), c.about(r, "", "a produced resource is a list already")))
	}
	if len(r.Produced.Keys) > maxPatterns {
		c.reject(field.TooMany(r.body().Child("keys"), len(r.Produced.Keys), maxPatterns))
	}
	metadata := map[string]any{}
	if r.Produced.Namespace != "" {
		metadata["namespace"] = r.Produced.Namespace
	}
	r.object = map[string]any{"apiVersion": r.Produced.APIVersion, "kind": r.Produced.Kind, "metadata": metadata}
	c.checkKind(r)
}

// checkPipeline checks all of the pipeline that needs neither kinds nor expressions.
func (c *compilation) checkPipeline() {
	if c.spec.Pipeline == nil {
		return
	}
	c.checkComposite()
	const reserved = "in a blueprint with a pipeline, this word is reserved"
	for _, r := range c.resources {
		if r.ID == pipelineName {
			c.reject(field.Invalid(r.path.Child("id"), r.ID, reserved))
		}
		if slices.Contains(axisNames(r), pipelineName) {
			c.reject(field.Invalid(r.path.Child("forEach"), pipelineName, c.about(r, "forEach", reserved)))
		}
	}
	steps, path := c.spec.Pipeline.Steps, pipelinePath().Child("steps")
	if len(steps) == 0 {
		c.reject(field.Required(path, "a pipeline has at least one step"))
	}
	seen := make(map[string]bool, len(steps))
	for i := range steps {
		step, at := &steps[i], path.Index(i)
		switch {
		case step.Name == "" || len(step.Name) > maxNames:
			c.reject(field.Invalid(at.Child("name"), step.Name, fmt.Sprintf("expected a name of 1 to %d characters", maxNames)))
		case seen[step.Name]:
			c.reject(field.Duplicate(at.Child("name"), step.Name))
		}
		seen[step.Name] = true
		if len(validation.IsDNS1123Subdomain(step.Function)) > 0 {
			c.reject(field.Invalid(at.Child("function"), step.Function, "expected the name of a Function"))
		}
		if step.Input != nil {
			c.object(at.Child("input"), *step.Input)
		}
	}
}

// checkReachable rejects a produced resource that can get no object.
func (c *compilation) checkReachable(r *resource) {
	if r.Produced == nil || r.gvk().Empty() {
		return
	}
	for _, earlier := range c.resources[:slices.Index(c.resources, r)] {
		if earlier.Produced != nil && earlier.gvk() == r.gvk() && (len(earlier.Produced.Keys) == 0 || slices.Contains(earlier.Produced.Keys, "*")) {
			c.reject(field.Invalid(r.body().Child("kind"), r.Produced.Kind, c.about(r, "", fmt.Sprintf(
				"resource %q comes first and takes all objects of this kind: give it keys, or move it down", earlier.ID))))
			return
		}
	}
}

// unreadablePipeline says why an expression can't read the variable pipeline; it is empty if it can.
func unreadablePipeline(e *checked) string {
	if e.role != "status" && e.role != conditionRole {
		return "pipeline is only for the status: read a produced resource"
	}
	for _, chain := range e.chains {
		if fields := chain.fields(); chain.root == pipelineName && len(fields) > 0 && fields[0] != "status" {
			return fmt.Sprintf("pipeline has no field %q, expected status", fields[0])
		}
	}
	return ""
}

// pipelineCompiler compiles the pipeline, and collects the resources that it reads.
type pipelineCompiler struct {
	*checker
	schemas map[schema.GroupVersionKind]*spec.Schema
	own     *spec.Schema
	inputs  []v1alpha1.NodeID
}

// compilePipeline adds the steps to the graph, and makes the produced nodes depend on all that the pipeline reads. It returns nil if
// there is no pipeline. crd is nil if it has errors.
func (x *checker) compilePipeline(g *compiledGraph, crd *apiextensionsv1.CustomResourceDefinition) *engine.Pipeline {
	if x.spec.Pipeline == nil {
		return nil
	}
	p := &pipelineCompiler{checker: x}
	p.collectSchemas(crd)
	out := &engine.Pipeline{Composite: x.composite(), View: x.view(), Schemas: p.schemas, Reserved: ownedPrefixes}
	for i, id := range x.spec.Pipeline.Reads {
		out.Reads = append(out.Reads, p.input(pipelinePath().Child("reads").Index(i), id))
	}
	variable := &node{Node: engine.Node{ID: engine.PipelineID}, types: &kindType{schema: anyObject()}, template: &template{}}
	for i := range x.spec.Pipeline.Steps {
		step, path := &x.spec.Pipeline.Steps[i], pipelinePath().Child("steps").Index(i)
		out.Steps, g.steps = append(out.Steps, p.step(path, step)), append(g.steps, p.conditions(path, step))
		variable.include = append(variable.include, g.steps[i].include...)
	}
	if g.nodes[engine.PipelineID] == nil {
		g.nodes[engine.PipelineID] = variable
	}
	var produced []v1alpha1.Resource
	for _, r := range x.resources {
		if r.Produced != nil {
			p.connect(r, g.nodes[v1alpha1.NodeID(r.ID)])
			out.Routes = append(out.Routes, engine.Route{Node: v1alpha1.NodeID(r.ID), GVK: r.gvk(), Keys: r.Produced.Keys})
			produced = append(produced, r.Resource)
		}
	}
	out.Hash = engine.SpecHash(v1alpha1.ResourceGraphDefinitionSpec{
		Pipeline: x.spec.Pipeline, Resources: produced, Schema: &v1alpha1.Schema{Spec: x.spec.Schema.Spec, Types: x.spec.Schema.Types, Status: x.spec.Schema.Status, From: x.spec.Schema.From},
	})
	return out
}

func (p *pipelineCompiler) collectSchemas(crd *apiextensionsv1.CustomResourceDefinition) {
	p.schemas, p.own = map[schema.GroupVersionKind]*spec.Schema{}, p.instance.schema
	for _, r := range p.resources {
		if r.kind != nil {
			p.schemas[r.gvk()] = r.kind.Schema
		}
	}
	if crd != nil {
		if withStatus, err := kroschema.ConvertJSONSchemaPropsToSpecSchema(crd.Spec.Versions[0].Schema.OpenAPIV3Schema); err == nil {
			p.own = withStatus
		}
	}
	p.schemas[schema.GroupVersionKind{Group: p.spec.Schema.Group, Version: p.spec.Schema.APIVersion, Kind: p.spec.Schema.Kind}] = p.own
	if composite := p.composite(); composite != nil {
		if kind := (schema.GroupVersionKind{Group: p.spec.Schema.Group, Version: p.spec.Schema.APIVersion, Kind: composite.Kind}); p.schemas[kind] == nil {
			p.schemas[kind] = p.own
		}
	}
}

// named returns the resource that a field names. If there is none, it reports an error and returns nil.
func (p *pipelineCompiler) named(path *field.Path, id string) *resource {
	r := p.byID[id]
	if r == nil {
		p.reject(field.Invalid(path, id, "expected the id of a resource"))
	} else if r.BeforeDeletion != nil {
		p.reject(field.Invalid(path, id, fmt.Sprintf(notBeforeDeletion, id)))
	}
	return r
}

// input notes a resource that the pipeline reads.
func (p *pipelineCompiler) input(path *field.Path, id string) v1alpha1.NodeID {
	switch r := p.named(path, id); {
	case r == nil:
	case r.Produced != nil:
		p.reject(field.Invalid(path, id, "the pipeline can't depend on what it produces: functions get those objects as observed resources"))
	default:
		p.inputs = append(p.inputs, v1alpha1.NodeID(id))
	}
	return v1alpha1.NodeID(id)
}

func (p *pipelineCompiler) step(path *field.Path, step *v1alpha1.PipelineStep) engine.PipelineStep {
	out := engine.PipelineStep{
		Name: step.Name, Function: step.Function,
		Credentials: map[string]v1alpha1.NodeID{}, RequiredResources: map[string]v1alpha1.NodeID{}, RequiredSchemas: map[string]*spec.Schema{},
	}
	if step.Input != nil && !isAbsent(*step.Input) {
		out.Input = step.Input.Raw
	}
	for name, id := range step.Credentials {
		at := path.Child("credentials").Key(name)
		if r := p.byID[id]; r != nil && r.Produced == nil && (r.isList() || r.gvk() != corev1.SchemeGroupVersion.WithKind("Secret")) {
			p.reject(field.Invalid(at, id, "expected the id of a resource that is one Secret"))
		}
		out.Credentials[name] = p.input(at, id)
	}
	for name, id := range step.RequiredResources {
		out.RequiredResources[name] = p.input(path.Child("requiredResources").Key(name), id)
	}
	for _, name := range slices.Sorted(maps.Keys(step.RequiredSchemas)) {
		if id := step.RequiredSchemas[name]; id == graph.SchemaVarName {
			out.RequiredSchemas[name] = p.own
		} else if r := p.named(path.Child("requiredSchemas").Key(name), id); r != nil {
			out.RequiredSchemas[name] = p.schemas[r.gvk()]
		}
	}
	return out
}

// conditions compiles the includeWhen of a step.
func (p *pipelineCompiler) conditions(path *field.Path, step *v1alpha1.PipelineStep) compiledStep {
	out, path := compiledStep{name: step.Name}, path.Child("includeWhen")
	include := p.compileBooleansAt(path, site{env: p.env, role: "includeWhen"}, step.IncludeWhen)
	out.include = compiledOf(include)
	out.DependsOn, _ = p.dependencies(&resource{}, include)
	for _, id := range out.DependsOn {
		p.input(path, string(id))
	}
	return out
}

// connect adds the pipeline's inputs and after to the dependencies of a produced node.
func (p *pipelineCompiler) connect(r *resource, n *node) {
	for i, id := range r.Produced.After {
		if p.named(r.body().Child("after").Index(i), id) != nil {
			n.after = append(n.after, v1alpha1.NodeID(id))
		}
	}
	n.follows = slices.Clone(n.after)
	n.Composed, n.SetsNamespace = p.isComposed(r), r.Produced.Namespace != ""
	for _, id := range slices.Concat(n.after, p.inputs) {
		n.addDispensable(id)
		n.Reads = append(n.Reads, string(id))
	}
	slices.Sort(n.Reads)
	n.Reads = slices.Compact(n.Reads)
	n.Reads = n.Reads[:min(len(n.Reads), maxReads)]
}
