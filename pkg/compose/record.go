package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/component-base/tracing"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/diagnosis"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// action is what krop has done to a child.
type action string

const (
	created  action = "created"
	updated  action = "updated"
	reverted action = "reverted" // only somebody else's change made the write necessary
	adopted  action = "adopted"
	deleted  action = "deleted"
	released action = "released" // kept beyond its instance
)

// blockedAfter is how long a child may be in deletion before krop records an event. Finalizers usually take a few seconds.
const blockedAfter = 10 * time.Second

// wrote logs and counts a successful write. It records an event if users may not expect the write.
func (c *Composer) wrote(ctx context.Context, request Request, a attempt, live *unstructured.Unstructured) {
	about := pass.Describe(a.node, a.child.Key)
	switch {
	case live == nil:
		c.changed(ctx, request, a.node, a.child.Key, created)
		isNextRun := a.child.Run.Hash != a.row.RunHash && a.row.RunHash != "" // as its author has asked
		if existedBefore(request.Instance, a) && !isNextRun {
			why := " was deleted"
			if a.node.UpdatePolicy.Replaces() && a.row.LostUID == "" { // a replacement can take several passes
				why += " or had to be replaced"
			}
			c.record(request, events.Event{Warning: a.row.LostUID != "", Reason: v1alpha1.ReasonRecreated, Message: about + why + ", and krop has created it again"})
		}
	case a.child.Observed == nil:
		c.changed(ctx, request, a.node, a.child.Key, adopted)
		c.record(request, events.Event{Reason: v1alpha1.ReasonAdopted, Message: about + " existed before, and belongs to this object now"})
	case equality.Semantic.DeepEqual(engine.Authored(live), engine.Authored(a.answer)): // only who owns which fields
	default:
		c.recordRemovedEdits(ctx, request, a, live)
		manager := revertedManager(a, live, engine.FieldManager(request.Instance.GetUID()))
		if manager == "" {
			c.changed(ctx, request, a.node, a.child.Key, updated)
			return
		}
		c.contests.Reverted(request.Instance.GetUID(), live.GetUID(), manager)
		c.changed(ctx, request, a.node, a.child.Key, reverted, "manager", manager)
		message := fmt.Sprintf("%s: reverted a change by %q", about, manager)
		if a.child.Key.Target != v1alpha1.TargetConsumer { // who works there is not for consumers to know
			message = about + ": reverted a change"
		}
		c.record(request, events.Event{Warning: true, Reason: v1alpha1.ReasonChangeReverted, Message: message})
	}
}

// recordRemovedEdits tells of fields that somebody has written by hand, and that a write has removed.
func (c *Composer) recordRemovedEdits(ctx context.Context, request Request, a attempt, live *unstructured.Unstructured) {
	removed := managedfields.RemovedEdits(live, a.answer, engine.FieldManager(request.Instance.GetUID()))
	if len(removed) == 0 {
		return
	}
	fields := engine.Truncated(strings.Join(removed, ", "))
	logger(ctx, request).Info("fields of kubectl removed", "child", pass.ChildName(a.child.Key), "fields", fields)
	c.record(request, events.Event{Warning: true, Reason: reasonEditRemoved, Message: fmt.Sprintf(
		"%s: removed what was set with kubectl and does not fit the blueprint: %s", pass.Describe(a.node, a.child.Key), fields)})
}

const reasonEditRemoved = "EditRemoved"

// noteOutcome lets the next pass use cached children only if this one has succeeded. result is nil after a panic.
func (c *Composer) noteOutcome(request Request, result *Result, err error) {
	if err == nil && result != nil && result.Err == nil {
		c.Cache.Composed(request.origin(), result.Instance)
	} else {
		c.Cache.Forget(request.Instance.GetUID())
	}
}

// existedBefore says whether the inventory has a UID for a child. It runs for each new child, so it decodes nothing.
func existedBefore(instance *unstructured.Unstructured, a attempt) bool {
	inventory, _, _ := unstructured.NestedFieldNoCopy(instance.Object, "status", "composition", "resources")
	rows, _ := inventory.([]any)
	return slices.ContainsFunc(rows, func(item any) bool {
		row, _ := item.(map[string]any)
		namespace, _ := row["namespace"].(string)
		key := a.child.Key
		return row["uid"] != nil && row["name"] == key.Name && namespace == key.Namespace && row["resource"] == key.Resource && row["target"] == string(key.Target)
	})
}

// changed logs and counts what was done to a child.
func (c *Composer) changed(ctx context.Context, request Request, node *engine.NodePlan, key v1alpha1.ObjectKey, did action, more ...any) {
	changedChildren.WithLabelValues(string(key.Target), string(did)).Inc()
	logger(ctx, request).Info("child "+string(did), append([]any{
		"node", node.ID, "target", key.Target, "child", pass.ChildName(key),
	}, more...)...)
}

func logger(ctx context.Context, request Request) klog.Logger { return request.subject().Logger(ctx) }

// record records an event of the instance.
func (c *Composer) record(request Request, happened events.Event) {
	at := events.Place{Target: v1alpha1.TargetConsumer, Export: request.Program.Export, Consumer: request.Consumer}
	c.Events.Record(at, request.Instance, happened)
}

// tell logs a finding about a stored instance, and records an event for its user.
func (c *Composer) tell(ctx context.Context, request Request, f rejection.Finding, reason string) *rejection.Problem {
	reported := c.report(ctx, request, f)
	c.record(request, events.Event{Warning: true, Reason: reason, Message: reported.Error()})
	return reported
}

// recordBlocked records an event if finalizers have delayed the deletion of a child for longer than blockedAfter.
func (c *Composer) recordBlocked(request Request, row v1alpha1.ComposedResource, live metav1.Object, message string) {
	if since := live.GetDeletionTimestamp(); since == nil || time.Since(since.Time) < blockedAfter || len(live.GetFinalizers()) == 0 {
		return
	}
	c.record(request, events.Event{
		Warning: true, Reason: v1alpha1.ReasonDeletionBlocked, Message: pass.Describe(nodeOf(row), row.Key()) + " " + message,
	})
}

// childSpan is a span for all that is done to one child in a phase.
func childSpan(ctx context.Context, id v1alpha1.NodeID, key v1alpha1.ObjectKey) (context.Context, func()) {
	ctx, span := tracing.Start(ctx, "child",
		attribute.String("node", string(id)), attribute.String("target", string(key.Target)), attribute.String("child", pass.ChildName(key)))
	return ctx, func() { span.End(slowPhase) }
}

// revertedManager returns the field manager whose change the write has reverted; empty if the write had another reason. That is the
// manager that has lost fields by the write. If fields were removed from the child, nobody owned them any more, and it is the last
// manager that wrote the child.
func revertedManager(a attempt, live *unstructured.Unstructured, own string) string {
	if !hasSameMarks(live, a.child.Object) ||
		!equality.Semantic.DeepEqual(live.GetOwnerReferences(), a.answer.GetOwnerReferences()) {
		return ""
	}
	owned := map[string]string{}
	for _, entry := range a.answer.GetManagedFields() {
		owned[entry.Manager+" "+string(entry.Operation)+" "+entry.Subresource] = entry.FieldsV1.GetRawString()
	}
	last, latest := "", time.Time{}
	for _, entry := range live.GetManagedFields() {
		if entry.Manager == own || entry.Subresource != "" {
			continue
		}
		if owned[entry.Manager+" "+string(entry.Operation)+" "+entry.Subresource] != entry.FieldsV1.GetRawString() {
			return entry.Manager
		}
		if entry.Time != nil && !entry.Time.Time.Before(latest) {
			last, latest = entry.Manager, entry.Time.Time
		}
	}
	return last
}

// recordCauses records an event for each new cause.
func (c *Composer) recordCauses(request Request, diagnoser diagnosis.Diagnoser, rows []v1alpha1.ComposedResource) {
	for _, row := range rows {
		if diagnoser.HasNewCause(row) {
			c.record(request, events.Event{Warning: row.Reason != v1alpha1.ReasonPodWaiting, Reason: row.Reason, Message: row.Message})
		}
	}
}
