package kro

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/variables"
)

// Compile makes a program of a blueprint, or returns all of its errors, in a stable order. Errors of type
// field.ErrorTypeInternal are not the author's: a plane could not be asked.
//
// With errors, the program has only the nodes whose kinds are known, without order, levels and dependencies. That is enough to tell
// what consumers would be asked for.
func Compile(blueprint *v1alpha1.ResourceGraphDefinition, export v1alpha1.ExportKey, schemas Schemas, limits Limits) (program *engine.Program, errs field.ErrorList) {
	return Submitted.Compile(blueprint, export, schemas, limits)
}

// Compile is the function Compile without the checks that the blueprint has passed. The limits always apply to its instances.
func (s Stage) Compile(blueprint *v1alpha1.ResourceGraphDefinition, export v1alpha1.ExportKey, schemas Schemas, limits Limits) (program *engine.Program, errs field.ErrorList) {
	defer func() {
		if cause := recover(); cause != nil {
			program = &engine.Program{}
			errs = field.ErrorList{field.Invalid(field.NewPath("spec"), field.OmitValueType{}, fmt.Sprintf("internal error of the compiler: %v", cause))}
		}
	}()
	c := newCompilation(blueprint, schemas, limits)
	c.stage = s
	program = c.compile(export)
	if len(c.errs) > 0 {
		return c.outline(), c.sorted()
	}
	return program, nil
}

// outline returns a program of the nodes whose kinds are known.
func (c *compilation) outline() *engine.Program {
	out := &engine.Program{
		Hosts: c.hosts().Names, Isolates: c.hosts().Namespaces == v1alpha1.NamespacesIsolated,
		NamespaceLabels: c.hosts().NamespaceLabels, NamespaceObjects: c.namespaceObjects,
	}
	for _, r := range c.resources {
		if r.kind != nil {
			out.Nodes = append(out.Nodes, r.node())
		}
	}
	return out
}

// ResolveKinds asks for all kinds that Compile will ask for. Compiling takes a core, and this may take long.
func (s Stage) ResolveKinds(blueprint *v1alpha1.ResourceGraphDefinition, schemas Schemas, limits Limits) {
	defer func() { _ = recover() }() // Compile says what there is to say
	c := newCompilation(blueprint, schemas, limits)
	if c.stage = s; c.checkSize() && c.expandVariables() {
		c.checkStructure()
		c.resolveKinds()
	}
}

// SpecSchema returns the schema of the spec that consumers write. It needs no kinds, so that it works for blueprints that
// don't compile. It is nil if the fields themselves have errors, or if some come from a kind.
func SpecSchema(blueprint *v1alpha1.ResourceGraphDefinition, limits Limits) (schema *apiextensionsv1.JSONSchemaProps) {
	defer func() {
		if recover() != nil {
			schema = nil // Compile says what there is to say
		}
	}()
	c := newCompilation(blueprint, nil, limits)
	if c.spec.Schema == nil || c.spec.Schema.From != nil || !c.checkSize() {
		return nil
	}
	c.checkStructure()
	schema, err := c.fields.schema()
	if err != nil || c.fields.noFields {
		return nil
	}
	return schema
}

// OwnStatusFields returns the status fields that krop adds to every kind.
func OwnStatusFields() []string {
	return slices.Concat([]string{"conditions"}, ownStatus, []string{"state"})
}

// compilation is one run of the compiler.
type compilation struct {
	name      string
	spec      v1alpha1.ResourceGraphDefinitionSpec
	schemas   Schemas
	limits    Limits
	stage     Stage
	resources []*resource
	variables []variables.Variable
	fields    simpleSchema
	status    map[string]any
	errs      field.ErrorList

	// taken is nil without schema.from.
	taken *takenFields

	namespaceObjects []engine.Child
	// writtenHosts is spec.hosts without defaults.
	writtenHosts *v1alpha1.Hosts
	// isConversion says that the expressions convert a spec, and know neither provider nor consumer.
	isConversion bool
}

// resource is one resource of the blueprint.
type resource struct {
	v1alpha1.Resource
	path *field.Path
	// object is the template, or the externalRef as an object; nil if it isn't an object.
	object map[string]any
	// kind and types are nil if the kind isn't known.
	kind  *Kind
	types *kindType
	// isolated is engine.Node.Isolated.
	isolated bool
	// passed are the expressions that schema.from has added to the template. They have the types of their fields.
	passed []string
}

func newCompilation(blueprint *v1alpha1.ResourceGraphDefinition, schemas Schemas, limits Limits) *compilation {
	c := &compilation{
		name:    blueprint.Name,
		spec:    engine.Defaulted(blueprint.Spec),
		schemas: schemas,
		limits:  limits,

		writtenHosts: blueprint.Spec.Hosts,
	}
	path := field.NewPath("spec", "resources")
	for i := range c.spec.Resources {
		c.resources = append(c.resources, &resource{Resource: c.spec.Resources[i], path: path.Index(i)})
	}
	return c
}

// compile returns nil if there are errors. Parts with errors are treated as values of any type, so that all other errors are
// found too.
func (c *compilation) compile(export v1alpha1.ExportKey) *engine.Program {
	written := c.spec
	if !c.checkSize() || !c.checkQuotes() || !c.expandVariables() {
		return nil
	}
	c.checkStructure()
	c.admit()
	c.resolveKinds()
	if !c.takeFields() {
		return nil // each read of a field would be another error
	}
	spec, err := c.fields.schema()
	if err != nil {
		c.reject(field.Invalid(field.NewPath("spec", "schema", "spec"), field.OmitValueType{}, err.Error()))
		return nil
	}
	visible, pruned := c.visibleSpec(spec)
	checker, err := newChecker(c, visible)
	if err != nil {
		c.reject(field.Invalid(field.NewPath("spec"), field.OmitValueType{}, err.Error()))
		return nil
	}
	if !checker.checkVariables() {
		return nil // each read would repeat the error
	}
	graph := &compiledGraph{provider: export.Cluster, limits: c.limits, nodes: make(map[v1alpha1.NodeID]*node, len(c.resources)), instance: checker.instance, visible: pruned}
	graph.blueprint = c.name
	graph.spec = visible
	for _, r := range c.resources {
		graph.nodes[v1alpha1.NodeID(r.ID)] = checker.compileResource(r)
		checker.checkUnique(r)
		checker.checkOutsideData(r)
	}
	graph.host, graph.isolates = checker.compileHostSelection(), c.hosts().Namespaces == v1alpha1.NamespacesIsolated
	var status *apiextensionsv1.JSONSchemaProps
	graph.status, status = checker.compileStatus()
	checker.addTakenStatus(graph.status, status)
	c.declareKeptStatus(status)
	graph.conditions = checker.withTakenConditions(checker.compileConditions())
	crd := c.definition(spec, status)
	if c.taken != nil && graph.visible == nil {
		// An instance may have subfields that only another revision takes.
		graph.visible = structuralSpec(&crd.Spec.Versions[0])
	}
	conversion := c.previousVersions(crd)
	c.declarePaths(crd)
	pipeline := checker.compilePipeline(graph, crd)
	nodes := c.nodes(graph)
	ofSteps := append(c.checkSteps(graph, nodes), checker.warnings...)
	if len(c.errs) > 0 {
		return nil
	}
	choosers{checker: checker, graph: graph, instanceSpec: visible, known: map[*expression]chooser{}}.noteReserved()
	c.noteStatusReads(nodes)
	noteOverwrites(nodes)
	ofReleases := c.noteIdentities(nodes)
	ofSecrets := append(checker.guardReferences(graph, visible, nodes), checker.seededSecrets(graph, visible)...)
	ofSharing := checker.checkSeparation(graph, visible)
	graph.complete(nodes)
	ofDefaults := fixedInDefaultInstance(c.spec.DefaultInstance, &c.fields, crd)
	return &engine.Program{
		Blueprint: c.name,
		Export:    export,
		SpecHash:  engine.SpecHash(written),
		CRD:       crd,
		Nodes:     nodes,
		Pipeline:  pipeline,
		Hosts:     c.hosts().Names,
		Isolates:  graph.isolates,
		Graph:     c.inReadVersion(graph, crd, conversion),
		Limits:    c.limits,
		Warnings:  slices.Concat(checker.autoscaled(graph), c.expressionsInKeys(), unclaimableName(crd), c.omittedOwners(), c.repeatedRuns(), c.unusedHosts(), c.ownNamespaceTemplates(), c.creatorsRights(), ofSecrets, c.leftClaims(), c.guardedReads(graph, nodes), ofSharing, ofSteps, ofReleases, ofDefaults, checker.slips.warnings),

		FirstIDs:      engine.FirstIDs{}.With(c.spec.Resources),
		DataPolicy:    c.spec.DataPolicy,
		DefaultClaims: c.spec.DefaultClaims,
		Conversion:    conversion,
		Schema:        c.spec.Schema,
		Expanded:      c.expandedResources(),
		MetadataReads: graph.metadataReads(),
		RenewedBy:     graph.renewedBy(),

		DefaultInstance:  cmp.Or(c.spec.DefaultInstance, &v1alpha1.DefaultInstance{}).Name,
		SelectsHost:      graph.host != nil,
		NamespaceLabels:  c.hosts().NamespaceLabels,
		NamespaceObjects: c.namespaceObjects,
	}
}

// nodes returns the program's nodes in topological order, and otherwise in the author's order. It reports cycles.
func (c *compilation) nodes(graph *compiledGraph) []engine.Node {
	levels := make(map[v1alpha1.NodeID]int32, len(c.resources))
	unknown := func(id v1alpha1.NodeID) bool { _, known := levels[id]; return !known }
	nodes := make([]engine.Node, 0, len(c.resources))
	for {
		next := slices.IndexFunc(c.resources, func(r *resource) bool {
			id := v1alpha1.NodeID(r.ID)
			return unknown(id) && !slices.ContainsFunc(graph.nodes[id].DependsOn, unknown)
		})
		if next < 0 {
			blocked := slices.IndexFunc(c.resources, func(r *resource) bool { return unknown(v1alpha1.NodeID(r.ID)) })
			if blocked < 0 {
				return nodes
			}
			c.breakCycle(graph, v1alpha1.NodeID(c.resources[blocked].ID), unknown)
			continue
		}
		node := graph.nodes[v1alpha1.NodeID(c.resources[next].ID)].Node
		for _, dependency := range node.DependsOn {
			node.Level = max(node.Level, levels[dependency]+1)
		}
		levels[node.ID] = node.Level
		nodes = append(nodes, node)
	}
}

// breakCycle reports the cycle that the dependencies of a node lead to, and takes out the one that closes it, so that all other
// cycles are found too.
func (c *compilation) breakCycle(graph *compiledGraph, from v1alpha1.NodeID, unknown func(v1alpha1.NodeID) bool) {
	trail := []string{string(from)}
	for {
		last := graph.nodes[v1alpha1.NodeID(trail[len(trail)-1])]
		at := slices.IndexFunc(last.DependsOn, unknown)
		next := string(last.DependsOn[at])
		start := slices.Index(trail, next)
		if trail = append(trail, next); start < 0 {
			continue
		}
		last.DependsOn = slices.Delete(last.DependsOn, at, at+1)
		first := c.resources[slices.IndexFunc(c.resources, func(r *resource) bool { return r.ID == next })]
		c.reject(field.Invalid(first.path, next, "resources depend on each other in a circle: "+strings.Join(trail[start:], " -> ")))
		return
	}
}

// node returns the node without its dependencies.
func (r *resource) node() engine.Node {
	out := engine.Node{
		ID:             v1alpha1.NodeID(r.ID),
		Target:         r.Target,
		GVK:            r.gvk(),
		Collection:     len(r.ForEach) > 0 || r.Produced != nil,
		Produced:       r.Produced != nil,
		External:       r.ExternalRef != nil,
		Selects:        r.selects(),
		HasReadyWhen:   len(r.ReadyWhen) > 0,
		ConflictPolicy: r.ConflictPolicy,
		DeletionPolicy: r.DeletionPolicy,
		UpdatePolicy:   r.UpdatePolicy,
		BeforeDeletion: r.timeout(),
		Data:           r.HoldsData,
	}
	if names, _ := r.authorsDataNames(); out.Data == nil && len(r.Generate)+len(names) > 0 {
		out.Data = new(true)
	}
	if r.Naming != nil {
		out.Naming = *r.Naming
	}
	if r.kind != nil {
		out.GVR, out.Namespaced = r.kind.GVR, r.kind.Namespaced
		out.Stateful, out.Stateless = r.isStateful(), knownkinds.HoldsNoData(r.gvk())
	}
	out.Managed, out.Shared = r.isManaged(), r.Shared
	out.ExposesMessages, out.ExposesLogs = slices.Contains(r.Expose, v1alpha1.ExposeMessages), slices.Contains(r.Expose, v1alpha1.ExposeLogs)
	out.Access = r.access()
	out.Isolated, out.Namespace = r.isolated, r.literalMetadata("namespace")
	if r.isolated && r.isNamespace() && !out.External {
		shareNamespace(&out)
	}
	return out
}

// reject records an error.
func (c *compilation) reject(err *field.Error) {
	err.Detail = selfType.ReplaceAllString(err.Detail, "self")
	err.Field = strings.Replace(err.Field, "].produced.metadata.", "].produced.", 1) // it is checked like a template
	c.errs = append(c.errs, err)
}

// selfType is Kubernetes' name for the type of self in a rule. The number is from the clock, and would make each error a new one.
var selfType = regexp.MustCompile(`\bselfType\d+`)

// sorted returns the errors without duplicates: those of the schema first, then those of the resources in order.
func (c *compilation) sorted() field.ErrorList {
	slices.SortStableFunc(c.errs, func(a, b *field.Error) int {
		return cmp.Or(
			cmp.Compare(resourceIndex(a.Field), resourceIndex(b.Field)),
			cmp.Compare(a.Field, b.Field),
			cmp.Compare(a.Error(), b.Error()),
		)
	})
	return slices.CompactFunc(c.errs, func(a, b *field.Error) bool { return a.Error() == b.Error() })
}

// resourceIndex returns the index in spec.resources[12].template, and -1 for other paths.
func resourceIndex(path string) int {
	var index int
	if _, err := fmt.Sscanf(path, "spec.resources[%d]", &index); err != nil {
		return -1
	}
	return index
}
