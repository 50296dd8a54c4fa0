// Package moves begins the move of an instance to another host. That is one write of the instance's status: the inventory names the
// new host, and keeps the old children in composition.move. The reconcile loop does the rest, so that nothing else has to survive.
package moves

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Mover answers the requests of krop move. Safe for concurrent use.
type Mover struct {
	Catalog  *registry.Catalog
	Planes   plane.Planes
	Composer *compose.Composer
}

// attempt is one request, under the instance's lock.
type attempt struct {
	*Mover
	registry.Choice
	request  wire.MoveRequest
	dryRun   bool
	key      v1alpha1.InstanceKey
	served   *registry.Served
	instance *unstructured.Unstructured
	stored   v1alpha1.Composition
	to       string
}

func rejected(why string) error { return apierrors.NewBadRequest("the instance can't move: " + why) }

// Begin checks a move and stores it. It changes no child. A request for a move that has begun changes nothing.
func (m *Mover) Begin(ctx context.Context, host *v1alpha1.Host, request wire.MoveRequest, dryRun bool) (*wire.MoveResult, error) {
	export := v1alpha1.ExportKey{Cluster: kinds.KeyOf(host).Cluster, Name: request.Export}
	a := &attempt{
		Mover: m, request: request, dryRun: dryRun, served: m.Catalog.Storage(export), to: host.Name,
		key: v1alpha1.InstanceKey{Export: export, Cluster: request.Cluster, Namespace: request.Namespace, Name: request.Name},
	}
	if a.served == nil || a.served.Programs == nil || a.served.TeardownOnly {
		return nil, rejected("its blueprint is not served")
	}
	unlock, err := a.served.Records.Lock(ctx, a.key)
	if err != nil {
		return nil, registry.Unavailable("the instance is busy", err)
	}
	defer unlock()
	switch err := a.read(ctx); {
	case err != nil:
		return nil, err
	case a.to == a.stored.Host:
		return &wire.MoveResult{From: a.to, To: a.to}, nil
	case host.Spec.Unschedulable && !request.Back:
		return nil, rejected(engine.DescribeHost(a.to) + " is unschedulable")
	default:
		return a.begin(plane.BeginWork(ctx))
	}
}

// read finds the instance, its revision, and where it is to go.
func (a *attempt) read(ctx context.Context) (err error) {
	if a.instance, err = a.served.Records.Get(ctx, a.key); err != nil {
		return err
	}
	if a.stored, err = engine.CompositionOf(a.instance); err != nil {
		return err
	}
	switch {
	case a.instance.GetUID() != a.request.UID:
		return rejected("another instance has its name now")
	case !a.request.Back:
	case a.stored.Move == nil:
		return rejected("it is on " + engine.DescribeHost(a.stored.Host) + ", and has no unfinished move to turn back")
	case a.stored.Move.Back:
		a.to = a.stored.Host
	default:
		a.to = a.stored.Move.From
	}
	a.Choice, err = a.served.Programs.For(ctx, a.instance, false)
	return err
}

func (a *attempt) begin(ctx context.Context) (*wire.MoveResult, error) {
	if why := a.obstacle(ctx); why != "" {
		return nil, rejected(why)
	}
	next, steps, err := a.survey(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.checkData(steps); err != nil && !a.dryRun {
		return nil, err
	}
	moved, err := a.preflight(ctx, next)
	if err == nil && !a.dryRun {
		_, err = a.served.Records.Record(ctx, a.instance, moved)
	}
	return &wire.MoveResult{From: a.stored.Host, To: a.to, Steps: steps}, err
}

// obstacle is empty if the state of the instance allows the move.
func (a *attempt) obstacle(ctx context.Context) string {
	switch unfinished := a.stored.Move; {
	case a.instance.GetDeletionTimestamp() != nil:
		return "it is being deleted"
	case engine.IsOrphaned(a.instance):
		return "it is an orphan"
	case a.Catalog.IsPaused(a.key.Export):
		return "its blueprint is paused"
	case engine.WhyPaused(a.instance) != "":
		return "it is paused"
	case a.request.Back:
	case !a.Program.UsesHost():
		return "its blueprint has no resource on a host"
	case !slices.Contains(a.Program.Hosts, a.to):
		return fmt.Sprintf("it has revision %d of the blueprint, whose spec.hosts.names lacks %q", a.Program.Revision, a.to)
	case unfinished != nil && unfinished.From != a.to:
		if _, err := a.plane(ctx, unfinished.From); !errors.Is(err, plane.ErrHostGone) {
			return "it has not left " + engine.DescribeHost(unfinished.From) + " yet: wait for that, or turn back with --back"
		}
	}
	return ""
}

func (a *attempt) plane(ctx context.Context, host string) (plane.Plane, error) {
	return a.Planes.OnHost(a.key.Export.Host(host)).For(ctx, v1alpha1.TargetHost, a.key.Export, a.key.Cluster)
}

// checkData also rejects a confirmation that is evidently wrong: krop would create the missing children empty.
func (a *attempt) checkData(steps []wire.MoveStep) error {
	var missing []string
	for _, step := range steps {
		if step.Arrival == wire.ArrivalMissing {
			missing = append(missing, step.Object)
		}
	}
	switch {
	case len(missing) > 0:
		return rejected(fmt.Sprintf("krop copies no data, so restore these on %s first: %s", engine.DescribeHost(a.to), engine.Truncated(strings.Join(missing, ", "))))
	case !a.request.DataRestored && !a.request.Back && slices.ContainsFunc(steps, wire.MoveStep.NeedsConfirmation):
		return rejected("it has data, which --dry-run lists. Confirm with --data-restored that " + engine.DescribeHost(a.to) + " has it")
	default:
		return nil
	}
}

// preflight dry-runs the children on the new host, and returns the instance with the status to store.
func (a *attempt) preflight(ctx context.Context, next v1alpha1.Composition) (*unstructured.Unstructured, error) {
	moved := a.instance.DeepCopy()
	if err := engine.SetComposition(moved, next); err != nil {
		return nil, err
	}
	checked, err := a.Composer.Preflight(ctx, compose.Request{
		Program: a.Program, Unaccepted: a.Unaccepted, Previous: a.Previous, Rejected: a.Rejected,
		Consumer: a.key.Cluster, Instance: moved, Stored: true, DryRun: a.dryRun,
	})
	switch {
	case err != nil:
		return nil, err
	case deletion.IsHeld(checked.Instance):
		return nil, rejected("its children on " + engine.DescribeHost(a.to) + " were written for a later state of the instance: apply that state first")
	case checked.Plan.Host != a.to:
		return nil, rejected("it has no child that would keep it on " + engine.DescribeHost(a.to))
	default:
		return checked.Instance, nil
	}
}
