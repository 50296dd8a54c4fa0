package blueprint

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Reconciler serves, publishes, rolls out and withdraws stored blueprints. Safe for concurrent use. It ignores the Export of keys, since all
// blueprints are of krop's own. These are the states of a stored blueprint:
//
//	Waiting      It is new, and uses a kind that is not published yet. Nothing is served. Loading follows once it compiles.
//	Loading      Its newest revision is not compiled yet. Requests for its kind are answered with 503.
//	Serving      Its newest revision is served and published. It has the blueprint's spec, and was compiled against the
//	             kinds that the planes serve now.
//	Outdated     Its newest revision is served and published. Since then a kind that it uses has changed, and the
//	             blueprint does not compile against the new one. The condition Compiled is False and says why.
//	Paused       An annotation pauses it. Its last revision is served and routed, and nothing is published, moved or deleted.
//	Withdrawing  It is being deleted, by a request or with its workspace. No instance can be created; the others can be
//	             read, changed and deleted. Until the deletion is final, edits are rolled out, and a write can cancel it.
//
//	 stored --> Loading --> Serving <--> Outdated
//	               |           |            |
//	               +-----------+------------+--> Withdrawing --> gone
//
// Loading ends without asking any plane: a revision has all that is needed to compile it. Only a blueprint that has no
// revision yet waits for its planes. Withdrawing ends when no instance is left.
//
// The state is not stored. It follows from the blueprint, its revisions and its instances, which are all in etcd.
type Reconciler struct {
	*stores
	// since is when this replica began to follow the instances.
	since time.Time
	// summaries are kept while an export is served. They take about half a KiB for each child, and spare each count the decoding.
	summaries *summaryCache
}

// Reconcile brings a stored blueprint into the state that it should have. If nothing has changed, it only makes a few reads. exists says
// whether the blueprint is stored. After an error, the caller should try again.
func (r *Reconciler) Reconcile(ctx context.Context, key v1alpha1.InstanceKey) (exists bool, err error) {
	unlock, err := r.lock(ctx, key)
	if err != nil {
		return true, err
	}
	defer unlock()

	// Read it from etcd: an event only says which blueprint to look at. Whoever has deleted one has also unpublished it.
	blueprint, err := r.get(ctx, key)
	if apierrors.IsNotFound(err) {
		r.forget(key)
		r.Policies.Forget(key.Cluster, key.Name)
		return false, r.Revisions.DeleteAll(ctx, key)
	}
	if err != nil {
		return true, err
	}

	// A blueprint that is deleted with its workspace takes its instances along, even if it is paused.
	if blueprint.DeletionTimestamp != nil && r.Publisher.IsEnding(ctx, key.Cluster) {
		return true, r.withdrawWithWorkspace(ctx, key)
	}

	// Serve, publish and roll out, or withdraw.
	err = r.advance(ctx, blueprint, nil)
	unrouted := r.keepRouted(ctx, blueprint, err)

	// Whatever came of that, see whether kcp routes the kind, the provider is still there, its admission rules apply, and its hosts are
	// ready. Each step returns the error that decides when to try again.
	err = r.followRouting(ctx, blueprint, err)
	err = r.followWorkspace(ctx, blueprint, err)
	err = r.followDependencies(ctx, key, err)
	if errors.Is(err, errPaused) {
		return true, unrouted
	}
	return true, cmp.Or(err, unrouted)
}

// advance moves a stored blueprint from state to state. The caller holds its lock. A request enters here with what it has compiled;
// otherwise compiled is nil.
func (r *Reconciler) advance(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, compiled *Compiled) (err error) {
	// See whether the kinds have come that a new blueprint waits for.
	if isWaiting(blueprint) && engine.WhyPaused(blueprint) == "" && blueprint.DeletionTimestamp == nil {
		if compiled, err = r.endWaiting(ctx, blueprint); err != nil {
			return err
		}
	}

	// Serve the newest stored revision. Instances need it in every state.
	program, revisions, err := r.load(ctx, blueprint)
	if err != nil {
		return err
	}

	r.openGate(blueprint) // another replica may have cancelled a deletion

	// A pause also holds a deletion back.
	if why := engine.WhyPaused(blueprint); why != "" {
		return r.pause(ctx, blueprint, why)
	}

	// Withdraw the API once no instance is left.
	if blueprint.DeletionTimestamp != nil {
		return r.advanceDeleted(ctx, blueprint, compiled, program, revisions)
	}
	return r.publishNewest(ctx, blueprint, compiled, program, revisions)
}

// publishNewest serves, publishes and rolls out the blueprint's spec. program and revisions are those of load.
func (r *Reconciler) publishNewest(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, compiled *Compiled, program *engine.Program, revisions history) error {
	// Store a new revision if the spec or a kind has changed. If that doesn't compile, the last revision continues.
	program, revisions, outdated := r.renew(ctx, blueprint, compiled, program, revisions)
	switch {
	case program == nil && apierrors.IsInvalid(outdated):
		return r.fail(ctx, blueprint, v1alpha1.ReasonCompileFailed, outdated)
	case program == nil:
		return outdated
	case plane.IsTransient(outdated):
		return errors.Join(outdated, r.updateHealth(ctx, blueprint, program))
	case !apierrors.IsInvalid(outdated):
		outdated = nil // krop's user may not read kinds any more: publishing will say what it lacks
	}

	// Two blueprints that were written at the same time may be composed of each other. Instances can be read, changed and deleted, and
	// this is tried again until one of the blueprints has changed.
	if cycle := r.Catalog.Cycle(program); cycle != nil {
		if _, err := r.serve(ctx, blueprint, program); err != nil {
			return err
		}
		return r.fail(ctx, blueprint, v1alpha1.ReasonCycle, cycle)
	}

	// Serve the revision, and publish it in the provider's workspace.
	published, didCompile := blueprint.Status.Revision, meta.IsStatusConditionTrue(blueprint.Status.Conditions, v1alpha1.ConditionCompiled)
	instances, err := r.serveAndPublish(ctx, blueprint, program, revisions)
	if errors.Is(err, errLoading) && published == program.Revision {
		return err
	}
	if err != nil {
		setFailed(blueprint, v1alpha1.ConditionPublished, v1alpha1.ReasonPublishFailed, err)
		return errors.Join(err, r.updateStatus(ctx, blueprint))
	}
	setPublished(blueprint, program, outdated)

	// Store the status with the next step of the rollout, and enqueue the instances that may move now.
	now := rollout.Situation{Newest: program.Revision, Published: published, Instances: r.candidates(program, revisions, instances)}
	if err := r.rollOut(ctx, blueprint, revisions, now); err != nil {
		return err
	}
	if outdated == nil && !didCompile {
		r.Controller.Again(program.Export) // a kind is back, and children that could not be written may be written now
	}
	return outdated
}

// lock takes the same lock as a request for the blueprint.
func (r *Reconciler) lock(ctx context.Context, key v1alpha1.InstanceKey) (unlock func(), err error) {
	key.Export = r.Export
	return r.Locks.Lock(ctx, key)
}

// lockStored locks a blueprint and reads it. If that fails or there is none, nothing is returned but the error, and nothing is locked.
func (r *Reconciler) lockStored(ctx context.Context, key v1alpha1.InstanceKey) (blueprint *v1alpha1.ResourceGraphDefinition, unlock func(), err error) {
	if unlock, err = r.lock(ctx, key); err != nil {
		return nil, nil, err
	}
	blueprint, err = r.get(ctx, key)
	if err == nil {
		return blueprint, unlock, nil
	}
	unlock()
	if apierrors.IsNotFound(err) {
		err = nil
	}
	return nil, nil, err
}

func exportOf(blueprint *v1alpha1.ResourceGraphDefinition) v1alpha1.ExportKey {
	return v1alpha1.ExportKey{Cluster: logicalcluster.From(blueprint), Name: blueprint.Status.ExportedAPI}
}

// isCompiled says whether the blueprint's spec is published, and compiles.
func isCompiled(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Status.ObservedSpecHash == engine.SpecHash(blueprint.Spec) &&
		meta.IsStatusConditionTrue(blueprint.Status.Conditions, v1alpha1.ConditionCompiled) &&
		meta.IsStatusConditionTrue(blueprint.Status.Conditions, v1alpha1.ConditionPublished)
}

func wasPublished(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Status.ObservedSpecHash != ""
}

func isForced(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return blueprint.Annotations[v1alpha1.AnnotationForceDelete] == "true"
}
