package compose

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/respite"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// namespacePoll is how often a pass looks at a Namespace that a child waits for. One that a member creates has no labels of krop's, so
// no watch shows it come or go.
const namespacePoll = 15 * time.Second

// delay is why an absent child is not created in this call. It is no failure.
type delay struct {
	reason string
	// words follow the name of the child.
	words string
	// until is zero unless the wait has an end time.
	until time.Time
	// polls says that no event ends the wait.
	polls bool
}

var (
	forDeletedWorkspace = &delay{reason: v1alpha1.ReasonWorkspaceDeleting, words: "is not created, since the workspace is being deleted"}
	forUnreadWorkspace  = &delay{reason: v1alpha1.ReasonWorkspaceUnreadable, words: "is not created yet: " + respite.ErrUnreadable.Error()}
)

func forRespite(until time.Time) *delay {
	return &delay{
		reason: v1alpha1.ReasonRecreationDelayed, until: until, polls: true,
		words: "was deleted, and is not created again before " + until.UTC().Format(time.RFC3339) + ", in case the workspace is being deleted. " +
			"To end the wait, accept the claim on " + claimscope.WorkspaceEndClaim.Resource,
	}
}

func forNamespace(name string) *delay {
	return &delay{reason: v1alpha1.ReasonNamespaceTerminating, words: "is created when the deletion of the namespace " + name + " has ended", polls: true}
}

// delays keeps Apply from creating children in a workspace or a Namespace that is being deleted. It sets childState.delay.
type delays struct {
	scope     *scope
	inventory *inventory

	// isWorkspaceRead says that the next two have the answer. A call asks at most once.
	isWorkspaceRead     bool
	isWorkspaceDeleting bool
	// readErr is worth a retry.
	readErr error
}

// noteDeletions looks at the objects that are being deleted in the places of a plan's children.
func (d *delays) noteDeletions(plan *engine.Plan) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, child := range node.Children {
			state := d.inventory.child(child.Key)
			if state.live == nil || !isTerminating(state.live) {
				continue
			}
			if d.inventory.standIn(child.Key) != nil {
				state.delay = forNamespace(child.Key.Name)
			}
			if d.holdsUpWorkspace(node) && d.isClaimMissing() {
				d.scope.composer.respites.NoteDeletion(d.tracked(child.Key), state.live.GetDeletionTimestamp().Time)
			}
		}
	}
}

// delayCreations delays the attempts that might hold up the deletion of the workspace, and says whether there were any.
func (d *delays) delayCreations(ctx context.Context, next []attempt) (hasDelayed bool) {
	for _, a := range next {
		creates := a.child.Observed == nil && a.foreign == nil
		if !creates || !d.holdsUpWorkspace(a.node) {
			continue
		}
		if why := d.decide(ctx, a.child.Key); why != nil {
			d.inventory.child(a.child.Key).delay = why
			hasDelayed = true
		}
	}
	return hasDelayed
}

// decide reads the workspace, or else begins the child's respite. It returns nil if the child may be created now.
func (d *delays) decide(ctx context.Context, key v1alpha1.ObjectKey) *delay {
	if d.isClaimMissing() {
		if until := d.scope.composer.respites.AbsentUntil(d.tracked(key), time.Now()); !until.IsZero() {
			return forRespite(until)
		}
		return nil
	}
	if !d.isWorkspaceRead {
		d.isWorkspaceDeleting, d.readErr = d.workspaces().IsDeleting(ctx, d.scope.request.Program.Export, d.scope.request.Consumer)
		d.isWorkspaceRead = true
	}
	switch {
	case d.readErr != nil:
		return forUnreadWorkspace
	case d.isWorkspaceDeleting:
		return forDeletedWorkspace
	default:
		return nil
	}
}

// behindNamespace explains a create that has failed since one of the instance's Namespaces is going or delayed; otherwise it is nil.
func (d *delays) behindNamespace(a attempt) *delay {
	key := v1alpha1.ObjectKey{Target: a.child.Key.Target, GroupResource: namespaces, Name: a.child.Key.Namespace}
	switch {
	case d.scope.mode.checksOnly, d.scope.mode.deletes, d.inventory.row(key) == nil:
		return nil
	case apierrors.HasStatusCause(a.err, corev1.NamespaceTerminatingCause):
		return forNamespace(key.Name)
	case lacksNamespace(a.err):
		return d.inventory.child(key).delay
	default:
		return nil
	}
}

// nextPass shortens the time until the next pass, which is 0 if none is due, to that of the first delay.
func (d *delays) nextPass(again time.Duration) time.Duration {
	for _, state := range d.inventory.children {
		if state.delay == nil || !state.delay.polls {
			continue
		}
		left := namespacePoll
		if !state.delay.until.IsZero() {
			left = min(left, max(time.Until(state.delay.until), time.Millisecond))
		}
		if again == 0 || left < again {
			again = left
		}
	}
	return again
}

// holdsUpWorkspace is false for a namespaced instance, which goes with its namespace before the bindings do.
func (d *delays) holdsUpWorkspace(node *engine.NodePlan) bool {
	return d.scope.request.Instance.GetNamespace() == "" && claimscope.HoldsUpWorkspaceEnd(node.Node)
}

func (d *delays) isClaimMissing() bool {
	return d.workspaces().IsClaimMissing(d.scope.request.Program.Export, d.scope.request.Consumer)
}

func (d *delays) workspaces() respite.Workspaces {
	return respite.Workspaces{Planes: d.scope.composer.planes, Claims: d.scope.composer.consumers}
}

func (d *delays) tracked(key v1alpha1.ObjectKey) respite.Child {
	request := d.scope.request
	return respite.Child{
		Workspace: request.Consumer, Instance: request.Instance.GetUID(), Generation: request.Instance.GetGeneration(),
		Revision: request.Program.Revision, Key: key,
	}
}
