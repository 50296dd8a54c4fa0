package blueprint

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
)

// Compiler compiles blueprints against the kinds that their workspace serves or publishes. Safe for concurrent use.
type Compiler struct {
	// Schemas reads what the planes of a workspace's blueprints serve, as it is now.
	Schemas func(ctx context.Context, workspace logicalcluster.Name) (Schemas, error)
	// Claims derives what consumers have to accept for the program's resources in their workspaces. Resources that can't be
	// claimed are field errors, at the place in the blueprint that at says; the error says that it could not be found out.
	Claims func(ctx context.Context, program *engine.Program, at func(v1alpha1.NodeID) *field.Path) ([]v1alpha1.PermissionClaim, field.ErrorList, error)
	// Origins says of which exports the kinds are that a program writes. May be nil: then none is of any.
	Origins func(ctx context.Context, program *engine.Program) (map[v1alpha1.NodeID]v1alpha1.ExportKey, error)
	// Installation identifies this krop on a host that others may share.
	Installation string
	// Limits bound what one blueprint may ask for.
	Limits kro.Limits

	// stores has the other blueprints of a workspace. New sets it; without it, only planes have kinds.
	stores *stores

	once  sync.Once
	queue *compileQueue
}

// Compiled is the result of compiling a blueprint.
type Compiled struct {
	// Program of the blueprint. If it doesn't compile, that is only an outline: its nodes, and the kinds that were looked up.
	Program *engine.Program
	// kinds that it was compiled against; nil if it doesn't compile.
	kinds []revisionKind
	// mayLoseData are the ids that the annotation allow-data-loss has named.
	mayLoseData []string
	// awaits is set if the blueprint only lacks kinds that other blueprints may yet publish, and names them.
	awaits error
}

// Compile compiles a blueprint of the workspace against the kinds that the planes serve now. If the blueprint is wrong, the error
// is Invalid with all causes, and the result has an outline. If that could not be found out, there is no result.
func (c *Compiler) Compile(ctx context.Context, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition) (*Compiled, error) {
	return c.compileAt(ctx, kro.Submitted, workspace, blueprint)
}

// compileAt is Compile without the checks that the blueprint has passed.
func (c *Compiler) compileAt(ctx context.Context, stage kro.Stage, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition) (*Compiled, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(c.Limits.Of(budget.CompileSeconds))*time.Second)
	defer cancel()
	schemas, err := c.schemasOf(ctx, workspace, blueprint)
	if err != nil {
		return nil, err
	}
	kinds := &usedKinds{planes: schemas, known: map[kindKey]usedKind{}}
	program, errs, err := c.program(ctx, stage, workspace, blueprint, kinds)
	if err != nil {
		return nil, err
	}
	if len(errs) > 0 {
		outline := c.outline(ctx, workspace, blueprint, program, kinds)
		// Which resources no claim can reach is said as well, if it can be found out now.
		if _, unclaimable, err := c.Claims(ctx, outline, placesIn(blueprint)); err == nil {
			errs = append(errs, unclaimable...)
		}
		compiled := &Compiled{Program: outline}
		if lacksOnlySiblings(blueprint, kinds, errs) {
			compiled.awaits = awaited(errs)
		}
		return compiled, invalid(blueprint.Name, errs)
	}
	claims, errs, err := c.Claims(ctx, program, placesIn(blueprint))
	if err != nil {
		return nil, registry.Unavailable(fmt.Sprintf("what workspace %s has bound and exports can't be read", workspace), err)
	}
	if len(errs) > 0 {
		return &Compiled{Program: program}, invalid(blueprint.Name, errs)
	}
	program.Claims = claims
	if err := c.addOrigins(ctx, program, schemas); err != nil {
		return nil, err
	}
	return &Compiled{Program: program, kinds: kinds.ofRevision(program), mayLoseData: blueprint.Status.PendingDataLoss}, nil
}

// schemasOf reads the kinds of a blueprint's planes.
func (c *Compiler) schemasOf(ctx context.Context, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition) (Schemas, error) {
	schemas, err := c.Schemas(ctx, workspace)
	if err != nil {
		return nil, registry.Unavailable(fmt.Sprintf("the kinds that workspace %s serves can't be read", workspace), err)
	}
	if ofPlanes, ok := schemas.(*planeSchemas); ok {
		ofPlanes.planes = ofPlanes.planes.On(firstHost(workspace, blueprint))
	}
	if c.stores != nil {
		return c.stores.withSiblings(ctx, schemas, workspace, blueprint), nil
	}
	return schemas, nil
}

// CompileRevision compiles a revision as it was accepted. It asks no plane. If it is urgent, it takes a core at once.
func (c *Compiler) CompileRevision(ctx context.Context, revision *v1alpha1.GraphRevision, kinds *usedKinds, urgent bool) (program *engine.Program, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(c.Limits.Of(budget.CompileSeconds))*time.Second)
	defer cancel()
	blueprint := &v1alpha1.ResourceGraphDefinition{Spec: revision.Spec.Graph}
	blueprint.Name = revision.Spec.Blueprint
	var errs field.ErrorList
	if urgent {
		program, errs = c.compile(kro.Revision, logicalcluster.From(revision), blueprint, kinds)
	} else if program, errs, err = c.program(ctx, kro.Revision, logicalcluster.From(revision), blueprint, kinds); err != nil {
		return nil, err
	}
	if len(errs) > 0 {
		return nil, invalid(blueprint.Name, errs)
	}
	program.Claims = revision.Spec.PermissionClaims
	for i := range program.Nodes {
		program.Nodes[i].Origin = originOf(&program.Nodes[i], revision.Spec.Kinds)
	}
	return asRevision(program, revision.Spec), nil
}

// originOf is the export that a node's kind was from.
func originOf(node *engine.Node, kinds []v1alpha1.RevisionKind) v1alpha1.ExportKey {
	for _, kind := range kinds {
		if kind.Target == node.Target && kind.Kind == node.GVK.Kind && kind.APIVersion == node.GVK.GroupVersion().String() && kind.Export != nil {
			return v1alpha1.ExportKey{Cluster: logicalcluster.Name(kind.Export.Cluster), Name: kind.Export.Name}
		}
	}
	return v1alpha1.ExportKey{}
}

// program is the blueprint's, without the origins of kinds. If there are errors in the blueprint, it has only nodes. It reads the kinds first:
// that may take long, and needs no CPU slot.
func (c *Compiler) program(ctx context.Context, stage kro.Stage, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition, kinds *usedKinds) (*engine.Program, field.ErrorList, error) {
	c.once.Do(func() { c.queue = newCompileQueue(c.Limits, budget.CPU) })
	leave, err := c.queue.join(ctx, workspace)
	if err != nil {
		return nil, nil, registry.Refused(err)
	}
	defer leave()
	if kinds.planes != nil {
		stage.ResolveKinds(blueprint, kinds, c.Limits)
	}
	if planes, err := kinds.unread(); err != nil {
		return nil, nil, registry.Unavailable("the blueprint can't be compiled now: the kinds that "+planes+" can't be read", err)
	}
	release, err := c.queue.cores.Acquire(ctx, workspace.String())
	if err != nil {
		return nil, nil, registry.Refused(err)
	}
	defer release()
	program, errs := c.compile(stage, workspace, blueprint, kinds)
	return program, errs, nil
}

func (c *Compiler) compile(stage kro.Stage, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition, kinds *usedKinds) (*engine.Program, field.ErrorList) {
	program, errs := stage.Compile(blueprint, v1alpha1.ExportKey{Cluster: workspace}, kinds, c.Limits)
	if len(errs) == 0 {
		program.Export.Name, program.Installation, program.Kinds = program.CRD.Name, c.Installation, kinds.all()
		program.SchemaBytes = footprint.OfAPI(program.CRD)
	}
	return program, errs
}

// outline is what is known of a blueprint that doesn't compile: its resources as far as their kinds are known, and
// which exports these are of, if that can be found out now.
func (c *Compiler) outline(ctx context.Context, workspace logicalcluster.Name, blueprint *v1alpha1.ResourceGraphDefinition, known *engine.Program, kinds *usedKinds) *engine.Program {
	outline := &engine.Program{
		Blueprint: blueprint.Name,
		Export:    v1alpha1.ExportKey{Cluster: workspace, Name: blueprint.Status.ExportedAPI},
		CRD:       &apiextensionsv1.CustomResourceDefinition{},
		Nodes:     known.Nodes,
		Hosts:     hostNames(blueprint),
		Kinds:     kinds.all(),

		Isolates: known.Isolates, NamespaceLabels: known.NamespaceLabels, NamespaceObjects: known.NamespaceObjects,
	}
	if err := c.addOrigins(ctx, outline, kinds.planes); err != nil {
		klog.FromContext(ctx).V(2).Info("what a blueprint that doesn't compile is composed of is not known", "blueprint", blueprint.Name, "err", err)
	}
	return outline
}

// placesIn says where a blueprint has a resource.
func placesIn(blueprint *v1alpha1.ResourceGraphDefinition) func(v1alpha1.NodeID) *field.Path {
	return func(id v1alpha1.NodeID) *field.Path {
		return field.NewPath("spec", "resources").Index(slices.IndexFunc(blueprint.Spec.Resources, func(r v1alpha1.Resource) bool {
			return r.ID == string(id)
		}))
	}
}

// addOrigins tells the program of which exports its children's kinds are.
func (c *Compiler) addOrigins(ctx context.Context, program *engine.Program, schemas Schemas) error {
	if c.Origins == nil {
		return nil
	}
	origins, err := c.Origins(ctx, program)
	if err != nil {
		return registry.Unavailable(fmt.Sprintf("what workspace %s has bound can't be read", program.Export.Cluster), err)
	}
	for i := range program.Nodes {
		node := &program.Nodes[i]
		if node.Origin = origins[node.ID]; node.Origin.Name != "" || node.External || node.Target != v1alpha1.TargetConsumer {
			continue
		}
		if node.Origin, err = siblingExport(schemas, node.GVK.GroupKind()); err != nil {
			return registry.Unavailable("the blueprints of the workspace can't be read", err)
		}
	}
	return nil
}

// hasOrigins says whether the program's kinds still are of the exports that they were of.
func (c *Compiler) hasOrigins(ctx context.Context, program *engine.Program, schemas Schemas) (bool, error) {
	now := &engine.Program{Blueprint: program.Blueprint, Export: program.Export, CRD: program.CRD, Nodes: slices.Clone(program.Nodes)}
	if err := c.addOrigins(ctx, now, schemas); err != nil {
		return false, err
	}
	return slices.EqualFunc(now.Nodes, program.Nodes, func(a, b engine.Node) bool { return a.Origin == b.Origin }), nil
}

// compileQueue shares the CPU fairly among workspaces. Compiling a large blueprint keeps a core busy for long, and can't be
// interrupted. So a workspace compiles one blueprint at a time, and each compilation needs a CPU slot.
type compileQueue struct {
	limits     budget.Limits
	workspaces *budget.FairSemaphore
	cores      *budget.CPUSlots
}

func newCompileQueue(limits budget.Limits, cores *budget.CPUSlots) *compileQueue {
	return &compileQueue{
		limits:     limits,
		workspaces: budget.NewFairSemaphore(math.MaxInt, 1, limits.Of(budget.CompilesWaiting)),
		cores:      cores,
	}
}

// join waits until no other blueprint of the workspace is compiled.
func (q *compileQueue) join(ctx context.Context, workspace logicalcluster.Name) (leave func(), err error) {
	leave, err = q.workspaces.Acquire(ctx, workspace.String())
	if err != nil {
		return nil, q.limits.Exceeded(budget.CompilesWaiting, "too many were applied at the same time")
	}
	return leave, nil
}
