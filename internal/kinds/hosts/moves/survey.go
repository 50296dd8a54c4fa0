package moves

import (
	"context"
	"fmt"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// child is a row with what both hosts have under its name.
type child struct {
	row v1alpha1.ComposedResource
	// node is nil if the revision no longer has the resource.
	node *engine.Node
	// old is also nil if the old host can't be read.
	old, found *unstructured.Unstructured
}

func isOnHost(row v1alpha1.ComposedResource) bool {
	return row.Target == v1alpha1.TargetHost && row.Name != ""
}

func (c child) String() string { return c.row.Kind + " " + path.Join(c.row.Namespace, c.row.Name) }

func (c child) isOnBoth() bool { return c.found != nil && c.found.GetUID() == c.row.UID }

func (c child) isUnwanted() bool {
	return c.row.State == v1alpha1.StateOrphaned || c.row.State == v1alpha1.StateDeleting
}

func (c child) isManaged() bool {
	return c.node != nil && c.node.Managed || c.old != nil && reservation.IsManaged(c.old)
}

// mayKeepValues is true of a function's Secret. Functions keep a random value by observing it there, and draw another if it is missing.
func (c child) mayKeepValues() bool {
	return c.node != nil && c.node.Produced && c.node.Data == nil && c.row.Key().GroupResource == secrets.GroupResource()
}

func (c child) moving() fate.Moving {
	return fate.Moving{Row: c.row, Live: c.old, Managed: c.isManaged(), MayKeepValues: c.mayKeepValues()}
}

func (c child) holdsData() bool { return c.moving().HoldsData() }

// formerRows is the inventory of the old host.
func formerRows(children []child) []v1alpha1.ComposedResource {
	moving := make([]fate.Moving, len(children))
	for i, c := range children {
		moving[i] = c.moving()
	}
	return fate.LeftBehind(moving)
}

// survey returns the inventory for the new host.
func (a *attempt) survey(ctx context.Context) (next v1alpha1.Composition, steps []wire.MoveStep, _ error) {
	children, err := a.readChildren(ctx)
	if err != nil {
		return next, nil, err
	}
	// Newer children on the new host show that the instance had moved there before krop was restored.
	if a.stored.Hold != "" && !slices.ContainsFunc(children, func(c child) bool {
		return c.found != nil && deletion.CounterOn(c.found, a.request.UID) > a.stored.Counter
	}) {
		return next, nil, rejected("it is held after a restore of krop")
	}
	next = a.stored
	next.Host, next.Hold = a.to, ""
	if len(children) == 0 && a.stored.Move == nil || slices.ContainsFunc(children, child.isOnBoth) {
		for _, c := range children {
			steps = append(steps, wire.MoveStep{Object: c.String(), Arrival: wire.ArrivalSame, Stays: true})
		}
		return next, steps, nil
	}
	next.Move, next.Resources = &v1alpha1.Move{From: a.stored.Host, Back: a.request.Back}, slices.DeleteFunc(slices.Clone(next.Resources), isOnHost)
	next.Move.Resources = formerRows(children)
	for i, c := range children {
		more, err := a.stepsOf(ctx, c)
		if err != nil {
			return next, nil, err
		}
		former := next.Move.Resources[i]
		more[0].Stays = former.HoldsData != v1alpha1.DataNone || former.DeletionPolicy.Keeps()
		steps = append(steps, more...)
		if !c.isUnwanted() {
			next.Resources = append(next.Resources, a.newRow(c))
		}
	}
	next.Resources = a.withFormer(next.Resources)
	return next, steps, nil
}

func (a *attempt) readChildren(ctx context.Context) (children []child, err error) {
	for _, row := range a.stored.Resources {
		if !isOnHost(row) {
			continue
		}
		c := child{row: row, node: a.Program.NodeOf(row.ID, row.Key().GroupResource)}
		object := plane.Object{GVR: row.GVR(), Kind: row.Kind, Namespace: row.Namespace, Name: row.Name}
		if c.found, err = a.find(ctx, a.to, object); err != nil {
			return nil, rejected(fmt.Sprintf("%s can't be read on %s: %v", c, engine.DescribeHost(a.to), err))
		}
		if old, _ := a.find(ctx, a.stored.Host, object); old != nil && engine.IsChildOf(a.request.UID, a.key.Cluster, row, old) { // that host may be down
			c.old, c.row.UID = old, old.GetUID()
		}
		children = append(children, c)
	}
	return children, nil
}

// find returns nil for an object that is gone or going.
func (a *attempt) find(ctx context.Context, host string, object plane.Object) (live *unstructured.Unstructured, _ error) {
	at, err := a.plane(ctx, host)
	if err == nil {
		live, _, err = at.Find(ctx, object)
	}
	if plane.IsGone(err) || err == nil && live.GetDeletionTimestamp() != nil {
		return nil, nil
	}
	return live, err
}

// newRow has the UID of a restored object, which makes that the child with or without marks. A row without UID has lost nothing.
func (a *attempt) newRow(c child) v1alpha1.ComposedResource {
	row := c.row
	row.UID, row.Volumes = "", nil
	fate.EndRequest(&row)
	if c.found != nil && (c.holdsData() && c.row.UID != "" || engine.OwnedBy(c.found, a.request.UID, a.key.Cluster)) {
		row.UID = c.found.GetUID()
	}
	return row
}

// withFormer lists again what a returning instance has left there, and no longer wants.
func (a *attempt) withFormer(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	if a.stored.Move == nil || a.stored.Move.From != a.to {
		return rows
	}
	for _, former := range a.stored.Move.Resources {
		if !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.Key() == former.Key() }) {
			rows = append(rows, former)
		}
	}
	return rows
}

// stepsOf begins with the step of the child itself.
func (a *attempt) stepsOf(ctx context.Context, c child) ([]wire.MoveStep, error) {
	step, node := wire.MoveStep{Object: c.String(), Arrival: wire.ArrivalCreate}, c.node
	switch {
	case c.isUnwanted(), c.row.RunResult != "" && !c.holdsData():
		step.Arrival = wire.ArrivalSkip
	case c.row.UID == "":
	case c.row.RunHash != "" && c.row.RunResult == "" && c.old != nil && !a.request.Back:
		return nil, rejected(c.String() + " has not finished, and would run twice")
	case c.found != nil && c.holdsData() && a.isOfOther(c.found):
		return nil, rejected(fmt.Sprintf("%s on %s belongs to another instance, or was retained", c, engine.DescribeHost(a.to)))
	case node != nil && len(node.Generated) > 0 && c.old != nil && (c.found == nil || !a.request.Back):
		if step.Arrival = wire.ArrivalCopy; c.found != nil && slices.ContainsFunc(node.Generated, c.differsIn) {
			return nil, rejected(fmt.Sprintf("%s exists on %s with other generated values: delete it there", c, engine.DescribeHost(a.to)))
		}
	case !c.holdsData():
	case c.row.Key().GroupResource == workloads.StatefulSets.GroupResource() && c.old != nil:
		step.Arrival = wire.ArrivalUnchecked
		return a.withClaims(ctx, step, c.old)
	default:
		if step.Arrival = wire.ArrivalMissing; c.found != nil {
			step.Arrival = wire.ArrivalFound
		}
		return a.withConnectionSecret(ctx, step, c)
	}
	return []wire.MoveStep{step}, nil
}

func (a *attempt) isOfOther(found *unstructured.Unstructured) bool {
	marks := found.GetAnnotations()
	releasedBy := marks[v1alpha1.AnnotationReleasedBy]
	return engine.Marked(found) && !engine.OwnedBy(found, a.request.UID, a.key.Cluster) ||
		releasedBy != "" && releasedBy != a.key.String() || marks[v1alpha1.AnnotationRetained] != ""
}

func (c child) differsIn(key engine.GeneratedKey) bool {
	old, _, _ := unstructured.NestedString(c.old.Object, "data", key.Name)
	found, _, _ := unstructured.NestedString(c.found.Object, "data", key.Name)
	return old != found
}
