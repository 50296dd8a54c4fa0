package registry

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// Programs are the compiled revisions of one blueprint: the current one, which never changes, and earlier ones that instances
// still have. An instance is always composed with exactly one of them. Safe for concurrent use.
type Programs struct {
	current *engine.Program
	// revisions are the stored ones; nil if there are none but the current one.
	revisions Revisions
	bindings  Bindings

	loading sync.Mutex // one compilation at a time
	mutex   sync.RWMutex
	loaded  map[int64]*engine.Program // by revision, with the current one
	rollout *v1alpha1.RolloutStatus   // never changed, only replaced
}

// Revisions are the stored revisions of one blueprint.
type Revisions interface {
	// Load compiles a revision. Revision 0 is the oldest one. It returns nil if the revision isn't stored.
	Load(ctx context.Context, revision int64) (*engine.Program, error)
	// Choosable are the numbers of those that an instance may be pinned to. None of them is about to be deleted.
	Choosable(ctx context.Context) ([]int64, error)
}

// AcceptedClaims knows which permission claims consumers have accepted. *kcp.Bindings is one.
type AcceptedClaims interface {
	// Unaccepted returns the claims that the workspace has not accepted. known is false if that can't be found out now.
	Unaccepted(export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool)
}

// Bindings knows the consumers' claims, and the paths of their workspaces. *kcp.Bindings is one.
type Bindings interface {
	AcceptedClaims
	// PathOf asks no server. If the path is empty, known says that the workspace has no binding.
	PathOf(cluster logicalcluster.Name) (path logicalcluster.Path, known bool)
}

// NewPrograms starts with the current revision, which all instances may have. If revisions is nil, there are no others. If bindings is
// nil, all claims count as accepted, and no path is known.
func NewPrograms(current *engine.Program, bindings Bindings, revisions Revisions) *Programs {
	return &Programs{
		current: current, bindings: bindings, revisions: revisions, loaded: map[int64]*engine.Program{current.Revision: current},
		rollout: rollout.Completed(current.Revision),
	}
}

// Current is the program of the newest revision. New instances are composed with it.
func (p *Programs) Current() *engine.Program { return p.current }

// With returns a copy whose current program is another one. Requests that have begun go on with the original, and instances keep
// the program that they have until they are moved.
func (p *Programs) With(current *engine.Program) *Programs {
	next := NewPrograms(current, p.bindings, p.revisions)
	p.mutex.RLock()
	defer p.mutex.RUnlock()
	maps.Copy(next.loaded, p.loaded)
	next.loaded[current.Revision], next.rollout = current, p.rollout
	return next
}

// Rollout says which instances may have which revision now. It must not be changed.
func (p *Programs) Rollout() *v1alpha1.RolloutStatus {
	p.mutex.RLock()
	defer p.mutex.RUnlock()
	return p.rollout
}

// PlaceOf adds the path of a workspace, if that is known.
func (p *Programs) PlaceOf(root rollout.Root) rollout.Place {
	place := rollout.Place{Root: root}
	if p.bindings != nil {
		place.Path, _ = p.bindings.PathOf(root.Cluster)
	}
	return place
}

// RolloutFor is Rollout as it is in the stage of an instance.
func (p *Programs) RolloutFor(instance *unstructured.Unstructured) *v1alpha1.RolloutStatus {
	state := p.Rollout()
	if len(state.Stages) == 0 {
		return state
	}
	return rollout.In(state, p.PlaceOf(rollout.RootOf(instance)))
}

// SetRollout is called with each state of the rollout that is stored.
func (p *Programs) SetRollout(status *v1alpha1.RolloutStatus) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.rollout = status
}

// Loaded are the programs that are in memory.
func (p *Programs) Loaded() []*engine.Program {
	p.mutex.RLock()
	defer p.mutex.RUnlock()
	return slices.Collect(maps.Values(p.loaded))
}

// hasUsed says whether the programs of all revisions that instances have are in memory.
func (p *Programs) hasUsed() bool {
	return !slices.ContainsFunc(p.Rollout().Instances, func(counted v1alpha1.RevisionInstances) bool { return p.known(counted.Revision) == nil })
}

// Retain forgets earlier programs that no instance uses.
func (p *Programs) Retain(used sets.Set[int64]) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	maps.DeleteFunc(p.loaded, func(revision int64, program *engine.Program) bool { return program != p.current && !used.Has(revision) })
}

// Choice is the program that an instance is to be composed with.
type Choice struct {
	Program *engine.Program
	// Unaccepted are the claims that keep the instance from another revision, until its consumer accepts them.
	Unaccepted []v1alpha1.PermissionClaim
	// Previous and Rejected are what the instance's status has to say about its revision.
	Previous *v1alpha1.PreviousRevision
	Rejected *v1alpha1.RejectedRevision
}

// CheckChoice says what is wrong with the annotation by which a user chooses the revision of an instance; empty if nothing is.
func (p *Programs) CheckChoice(ctx context.Context, instance *unstructured.Unstructured) (problem string, err error) {
	wanted, valid := rollout.ChoiceOf(instance.GetAnnotations())
	if valid && wanted.Latest {
		return "", nil
	}
	numbers := []int64{p.current.Revision}
	if p.revisions != nil {
		if numbers, err = p.revisions.Choosable(ctx); err != nil {
			return "", err
		}
	}
	if valid && slices.Contains(numbers, wanted.Revision) {
		return p.checkNaming(ctx, wanted.Revision)
	}
	return fmt.Sprintf("must be %q or one of the revisions %v", v1alpha1.RevisionLatest, numbers), nil
}

// checkNaming rejects a revision from before an edit that was only allowed because there was no instance.
func (p *Programs) checkNaming(ctx context.Context, revision int64) (problem string, err error) {
	naming := func(program *engine.Program) composite.Naming {
		if program.Pipeline == nil {
			return composite.Naming{}
		}
		return composite.NamingOf(program.Pipeline.Composite, program.Pipeline.View)
	}
	chosen, err := p.of(ctx, revision)
	if err != nil || chosen == nil || p.current.TeardownOnly || naming(chosen) == naming(p.current) {
		return "", err
	}
	return "this revision gives external objects other names than the newest one: choose a later revision", nil
}

// ForNew chooses the program for an instance that is about to be created: the one that its annotation names, or else the newest. If
// the rollout of that has stopped, or has not reached the instance's stage, it is the last completed one.
func (p *Programs) ForNew(ctx context.Context, instance *unstructured.Unstructured) (Choice, error) {
	wanted, _ := rollout.ChoiceOf(instance.GetAnnotations())
	program, err := p.of(ctx, rollout.GoalOfNew(p.RolloutFor(instance), wanted, p.newestFor()))
	if program == nil && err == nil {
		program = p.current
	}
	return Choice{Program: program}, err
}

// newestFor is the newest revision that a new instance may get. With stages, that is none whose rollout is not stored yet.
func (p *Programs) newestFor() int64 {
	if state := p.Rollout(); len(state.Stages) > 0 {
		return min(state.Revision, p.current.Revision)
	}
	return p.current.Revision
}

// For chooses the program for a stored instance. Without move, the instance keeps its revision. With move, it gets the one that its
// annotation names or, without annotation, the one that the rollout lets it have. If that needs a claim that the consumer has not
// accepted, and the instance's revision doesn't, the instance keeps its revision, too.
func (p *Programs) For(ctx context.Context, instance *unstructured.Unstructured, move bool) (Choice, error) {
	composition, err := engine.CompositionOf(instance)
	if err != nil {
		return Choice{}, err
	}
	own, err := p.of(ctx, composition.GraphRevision)
	if err != nil {
		return Choice{}, fmt.Errorf("revision %d of %s: %w", composition.GraphRevision, p.current.Blueprint, err)
	}
	if own == nil {
		return Choice{Program: p.current}, nil
	}
	state := p.RolloutFor(instance)
	if move {
		composition.Previous = rollout.AdvanceStability(state, composition, time.Now())
	}
	if composition.GraphRevision < state.Revision {
		conditions, _ := engine.StatusConditions(instance) // krop has written them
		state = rollout.StatusFor(state, composition, conditions)
	}
	wanted, _ := rollout.ChoiceOf(instance.GetAnnotations()) // an invalid one is as good as none
	kept := Choice{Program: own, Previous: composition.Previous}
	if rejected := composition.Rejected; rejected != nil && rejected.Revision == state.Revision && wanted.Revision == 0 {
		kept.Rejected = rejected // the rollout may have stopped for that
	}
	// An interrupted pass has written children for another revision. The stored one would turn them back.
	if composition.PendingRevision != 0 {
		pending, err := p.of(ctx, composition.PendingRevision)
		if err != nil {
			return Choice{}, fmt.Errorf("revision %d of %s: %w", composition.PendingRevision, p.current.Blueprint, err)
		}
		if pending != nil {
			own = pending
			kept = Choice{Program: pending, Previous: rollout.Previous(state, composition, canVouch(instance))}
		}
	}
	goal := rollout.Goal(state, logicalcluster.From(instance), instance.GetUID(), wanted, own.Revision)
	// No step opens an untried revision to an instance that lacks a claim. Its consumer must still learn which claim that is.
	if goal == own.Revision && state.Untried {
		goal, move = rollout.Goal(rollout.OnceTried(state), logicalcluster.From(instance), instance.GetUID(), wanted, own.Revision), false
	}
	next, err := p.of(ctx, goal)
	if err != nil || next == nil || next.Revision == own.Revision {
		return kept, err
	}
	unaccepted, known := p.unaccepted(logicalcluster.From(instance), AddedClaims(claimscope.Needs(own), claimscope.Needs(next)))
	if !move || !known || len(unaccepted) > 0 {
		kept.Unaccepted = unaccepted
		return kept, nil
	}
	return Choice{Program: next, Previous: rollout.Previous(state, composition, canVouch(instance))}, nil
}

// canVouch says whether the next revision would be to blame for a trouble of the instance. It is not for volumes that are too small already.
func canVouch(instance *unstructured.Unstructured) bool {
	return engine.IsReady(instance) && engine.ResizeCondition(instance) == nil
}

func (p *Programs) unaccepted(consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool) {
	if len(claims) == 0 || p.bindings == nil {
		return nil, true
	}
	return p.bindings.Unaccepted(p.current.Export, consumer, claims)
}

// of is the program of a revision, for instances as they are stored now; nil if the revision isn't stored any more.
func (p *Programs) of(ctx context.Context, revision int64) (*engine.Program, error) {
	program, err := p.compiled(ctx, revision)
	if program == nil || err != nil {
		return nil, err
	}
	return program.ForInstancesOf(p.current), nil
}

// compiled is the program of a revision as it was accepted.
func (p *Programs) compiled(ctx context.Context, revision int64) (*engine.Program, error) {
	if known := p.known(revision); known != nil || p.revisions == nil {
		return known, nil
	}
	p.loading.Lock()
	defer p.loading.Unlock()
	if known := p.known(revision); known != nil {
		return known, nil
	}
	loaded, err := p.revisions.Load(ctx, revision)
	if err != nil || loaded == nil {
		return nil, err
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if known := p.loaded[loaded.Revision]; known != nil { // it was asked for as revision 0
		return known, nil
	}
	p.loaded[loaded.Revision] = loaded
	return loaded, nil
}

func (p *Programs) known(revision int64) *engine.Program {
	p.mutex.RLock()
	defer p.mutex.RUnlock()
	return p.loaded[revision]
}

// AddedClaims are the claims of after that before doesn't have.
func AddedClaims(before, after []v1alpha1.PermissionClaim) []v1alpha1.PermissionClaim {
	return slices.DeleteFunc(slices.Clone(after), func(claim v1alpha1.PermissionClaim) bool {
		return slices.ContainsFunc(before, func(old v1alpha1.PermissionClaim) bool {
			return old.GroupResource() == claim.GroupResource() && sets.New(old.Verbs...).HasAll(claim.Verbs...)
		})
	})
}
