package blueprint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

const (
	// previewTime bounds how long krop looks at instances before it answers. kcp gives a request a minute, of which compiling may
	// need a part.
	previewTime = 15 * time.Second
	// previewedAtOnce is how many instances are planned at the same time. Most of that is waiting for planes.
	previewedAtOnce = 4
)

// Previewer plans instances and writes nothing. *compose.Composer is one.
type Previewer interface {
	Preflight(ctx context.Context, request compose.Request) (*compose.Result, error)
}

// preview finds out what an edit of a blueprint does to the stored instances.
type preview struct {
	composer  Previewer
	consumers registry.AcceptedClaims
	served    *registry.Served
	edited    *engine.Program
	kind      *kind.Kind // of the edited blueprint
	redact    func(v1alpha1.ChildChange) v1alpha1.ChildChange
	// resources are those of the stored blueprint.
	resources []v1alpha1.Resource
	// editedResources have their defaults.
	editedResources []v1alpha1.Resource
	revisions       history
	origins         map[int64]origin // by revision
}

func (w *write) newPreview(served *registry.Served, before, after *v1alpha1.ResourceGraphDefinition, edited *engine.Program, revisions history) (*preview, error) {
	of, err := kind.Of(edited)
	if err != nil {
		return nil, fmt.Errorf("kind %s: %w", edited.CRD.Spec.Names.Kind, err)
	}
	return &preview{
		composer: w.Previews, consumers: w.Consumers, served: served, edited: edited, kind: of, redact: redactFor(before, after),
		resources: before.Spec.Resources, editedResources: engine.Defaulted(after.Spec).Resources, revisions: revisions, origins: map[int64]origin{},
	}, nil
}

// candidate is an instance that the edit may change.
type candidate struct {
	instance *unstructured.Unstructured
	origin   origin
	// data are the children whose data the instance may lose.
	data []v1alpha1.ComposedResource
	// runs are the children that may overwrite data if they run again.
	runs []v1alpha1.ComposedResource
}

func (c candidate) atStake() []v1alpha1.ComposedResource { return slices.Concat(c.data, c.runs) }

// candidates returns the instances in the order in which to look at them: first those that may lose data. Each part is in the order of
// UIDs, which are random, so that however many there is time for, they are a random sample.
func (p *preview) candidates(ctx context.Context) ([]candidate, error) {
	instances, err := p.served.Records.List(ctx)
	if err != nil {
		return nil, registry.Unavailable("the instances of the blueprint can't be read", err)
	}
	var found []candidate
	for i := range instances {
		if instances[i].GetDeletionTimestamp() == nil {
			found = append(found, p.candidate(ctx, &instances[i]))
		}
	}
	slices.SortFunc(found, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(min(len(b.data)+len(b.runs), 1), min(len(a.data)+len(a.runs), 1)), cmp.Compare(a.instance.GetUID(), b.instance.GetUID()))
	})
	return found, nil
}

// candidate finds the children of an instance that the edit may delete.
func (p *preview) candidate(ctx context.Context, instance *unstructured.Unstructured) candidate {
	composition, _ := engine.CompositionOf(instance) // krop has written it
	from := p.originOf(ctx, instance, composition)
	atRisk := slices.DeleteFunc(composition.Resources, func(row v1alpha1.ComposedResource) bool {
		return p.isAllowed(from, row) || from.risk(row) == engine.RiskNone
	})
	return candidate{instance: instance, origin: from, data: engine.DataOf(atRisk, from.program, p.edited), runs: engine.RunsOf(atRisk, p.edited)}
}

// losing names the resources of those rows that don't stay with the edit.
func (p *preview) losing(plan *engine.Plan, from origin, rows []v1alpha1.ComposedResource) []string {
	return resourcesOf(slices.DeleteFunc(slices.Clone(rows), func(row v1alpha1.ComposedResource) bool {
		return deletion.EditKeeps(p.edited, plan, row, from.risk(row))
	}))
}

// effect is what the edit does to one instance.
type effect struct {
	candidate
	examined bool // false if there was no time for it
	changes  *v1alpha1.Changes
	// lost names the resources that lose data, or may do so if that can't be found out.
	lost []string
	// renamed has those of them whose child stays, and would name other data.
	renamed map[string]*nameguard.Rename
	// lostStatus names the fields of the status that would have no value any more.
	lostStatus []string
	// warnings are those of the host and of the provider's workspace.
	warnings []string
	// exact are the children outside of the consumer's workspace whose names krop doesn't make unique.
	exact []v1alpha1.ObjectKey
	// host is the instance's Host with the edit.
	host string
	// failure is why the instance can't get the new revision.
	failure error
	// pipelineError is set if that is because the edited pipeline has given no usable answer.
	pipelineError error
}

// outage says what has kept krop from planning the instance; nil if no function and no plane is known to be down.
func (e effect) outage() error {
	switch {
	case engine.IsUnavailable(e.pipelineError):
		return e.pipelineError
	case plane.IsTransient(e.failure):
		return e.failure
	case !e.examined && waitsForFunction(e.instance):
		return errors.New(readyMessage(e.instance))
	default:
		return nil
	}
}

func waitsForFunction(instance *unstructured.Unstructured) bool {
	composition, _ := engine.CompositionOf(instance) // krop has written it
	return rollout.WaitsForFunction(composition)
}

// run looks at instances until the time is up.
func (p *preview) run(ctx context.Context, candidates []candidate, each func(effect)) {
	ctx, cancel := context.WithTimeout(ctx, previewTime)
	defer cancel()
	effects := make(chan effect)
	var group errgroup.Group
	group.SetLimit(previewedAtOnce)
	go func() {
		defer close(effects)
		for _, next := range candidates {
			group.Go(func() error {
				effects <- p.effect(ctx, next)
				return nil
			})
		}
		_ = group.Wait()
	}()
	type placed struct {
		v1alpha1.ObjectKey
		host string
	}
	users := map[placed]string{}
	for done := range effects {
		for _, child := range done.exact {
			key := placed{ObjectKey: child}
			if child.Target == v1alpha1.TargetHost {
				key.host = done.host
			}
			if other, isTaken := users[key]; isTaken && done.failure == nil {
				done.failure = fmt.Errorf("%s %s is also a child of %s: with naming.exact, the template has to make names unique", key.GroupResource, key.Name, other)
			} else {
				users[key] = describeInstance(done.instance)
			}
		}
		each(done)
	}
}

func (p *preview) effect(ctx context.Context, of candidate) effect {
	out := effect{candidate: of, lost: resourcesOf(of.atStake())}
	if ctx.Err() != nil {
		return out
	}
	result, err := p.planWith(ctx, p.edited, of.instance)
	if ctx.Err() != nil {
		return out
	}
	out.examined, out.failure = true, err
	if result != nil {
		out.renamed = p.renaming(ctx, result, of)
		repeated := slices.DeleteFunc(slices.Clone(of.runs), func(row v1alpha1.ComposedResource) bool { return result.Plan.RepeatsRun(row) == engine.RepeatsNot })
		out.lost = sets.List(sets.KeySet(out.renamed).Insert(p.losing(result.Plan, of.origin, of.data)...).Insert(resourcesOf(repeated)...))
		out.exact, out.host = exactChildren(result.Plan), result.Plan.Host
		if failure := result.Plan.PipelineError; failure != nil {
			out.pipelineError = failure
		}
	}
	if err == nil {
		out.changes, out.lostStatus = result.Changes, lostStatus(of.instance, result.Instance)
		out.warnings = result.PlaneWarnings
		p.countClaimed(of.instance, out.changes)
	}
	return out
}

// lostStatus compares the author's fields. Without an instance, nothing is known of them.
func lostStatus(before, after *unstructured.Unstructured) (lost []string) {
	if after == nil {
		return nil
	}
	had, _ := before.Object["status"].(map[string]any)
	has, _ := after.Object["status"].(map[string]any)
	for name := range had {
		if _, stays := has[name]; !stays && name != v1alpha1.FieldBlockedBy {
			lost = append(lost, name)
		}
	}
	return lost
}

// exactChildren may collide with those of other instances, which no dry run finds as long as none exists.
func exactChildren(plan *engine.Plan) []v1alpha1.ObjectKey {
	var keys []v1alpha1.ObjectKey
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.HasExactNames() {
			for _, child := range node.Children {
				keys = append(keys, child.Key)
			}
		}
	}
	return keys
}

// planWith dry-runs a stored instance. A panic must not end the process, as it would in a goroutine of its own.
func (p *preview) planWith(ctx context.Context, program *engine.Program, stored *unstructured.Unstructured) (result *compose.Result, err error) {
	defer func() {
		if value := recover(); value != nil {
			klog.FromContext(ctx).Error(fmt.Errorf("%v\n%s", value, debug.Stack()), "Preview failed", "instance", klog.KObj(stored), "uid", stored.GetUID())
			err = apierrors.NewInternalError(errors.New("krop's log has the details"))
		}
	}()
	instance, err := p.kind.Adopt(stored.DeepCopy())
	if err != nil {
		return nil, err
	}
	return p.composer.Preflight(ctx, compose.Request{
		Program: program, Consumer: logicalcluster.From(instance), Instance: instance,
		Stored: true, DryRun: true, Changes: true, Redact: p.redact,
	})
}

// countClaimed says of children that only wait for the consumer to accept a claim that they would be created.
func (p *preview) countClaimed(instance *unstructured.Unstructured, changes *v1alpha1.Changes) {
	missing, _ := p.consumers.Unaccepted(p.edited.Export, logicalcluster.From(instance), p.edited.Claims)
	if len(missing) == 0 {
		return
	}
	claimed := sets.New[string]()
	for _, node := range p.edited.Nodes {
		if node.Target == v1alpha1.TargetConsumer && slices.ContainsFunc(missing, func(claim v1alpha1.PermissionClaim) bool {
			return claim.GroupResource() == node.GVR.GroupResource()
		}) {
			claimed.Insert(string(node.ID))
		}
	}
	for i := range changes.Children {
		if child := &changes.Children[i]; child.Action == v1alpha1.ActionWait && child.WaitingFor == "" && claimed.Has(child.ID) {
			child.Action = v1alpha1.ActionCreate
		}
	}
}

// resourcesOf names the resources of a blueprint that the children are of.
func resourcesOf(children []v1alpha1.ComposedResource) []string {
	names := sets.New[string]()
	for _, child := range children {
		names.Insert(child.ID)
	}
	return sets.List(names)
}
