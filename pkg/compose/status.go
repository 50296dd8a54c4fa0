package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
)

// status is what an instance's status is made from.
type status struct {
	plan        *engine.Plan // nil if none was made: then the author's fields stay as they are
	composition v1alpha1.Composition
	health      engine.Health
	// evaluated says that the author's conditions were evaluated. Otherwise they stay as they are. author has the conditions that
	// could be evaluated. The others get the status in unknown, or are removed if unknown is nil.
	evaluated bool
	author    []engine.Condition
	unknown   *engine.Condition
	// partial says that some children could not be read. Then status fields without a value keep their old value.
	partial bool
	// trimmed says that the status was too large for etcd, and that everything optional was removed.
	trimmed bool
	// stalled says that trying again doesn't repair a failure.
	stalled bool
	// reportsGeneration says that status.observedGeneration is set. Otherwise it is the author's, or stays as it is.
	reportsGeneration bool
	// declaresState says that the plan's blueprint declares status.state.
	declaresState bool
}

// status is the status of an instance whose children are as the plan and the rows say.
func (r *report) status(plan *engine.Plan, rows []v1alpha1.ComposedResource) status {
	s := r.scope.composer.evaluated(r.scope.request, plan, r.composition(plan, rows))
	s.plan, s.stalled = plan, s.stalled || s.health.Summary == v1alpha1.SummaryError && r.isStalled(plan, rows)
	s.declaresState = readiness.DeclaresState(r.scope.request.Program.CRD)
	s.partial = plan.StatusError != nil || !r.isComplete(plan)
	return s
}

// isComplete says whether nothing has failed that the plan rests on.
func (r *report) isComplete(plan *engine.Plan) bool {
	for _, state := range r.inventory.children {
		if state.err != nil {
			return false
		}
	}
	return len(r.reader.unreadable) == 0 && plan.PipelineError == nil
}

// intended is the status of an instance whose children are about to be written. The author's fields stay as they are.
func (r *report) intended(plan *engine.Plan, rows []v1alpha1.ComposedResource) status {
	health := r.scope.composer.summarize(r.scope.request, plan, rows, nil)
	if health.Summary == v1alpha1.SummaryActive {
		authors, _, _ := plan.Conditions(health.Conditions) // the final status reports an error
		health, _ = health.WithAuthorsReady(authors)
		health = withUnfitness(health, plan, rows)
	}
	return status{composition: r.composition(plan, rows), health: health, reportsGeneration: r.scope.request.Program.ReportsGeneration()}
}

func (r *report) composition(plan *engine.Plan, rows []v1alpha1.ComposedResource) v1alpha1.Composition {
	return v1alpha1.Composition{
		GraphRevision: r.scope.request.Program.Revision, Previous: r.inventory.previous(), Rejected: r.scope.request.Rejected, Host: plan.Host, Move: r.scope.move,
		Counter: r.inventory.counter, NamespaceUID: deletion.NamespaceOf(r.scope.request.Instance), Composite: r.scope.takeover.Identity,
		ObservedGeneration: r.scope.request.Instance.GetGeneration(), Resources: rows, References: r.describeReferences(plan),
		BeforeDeletion: pendingSteps(r.scope.request.Program), HostExemptions: r.scope.exemptions.toStore(plan, r.isComplete(plan)),
	}
}

// failedChildren are the children that could not be read, checked or written, with those that only the inventory lists, and the
// references that could not be read.
func (r *report) failedChildren(plan *engine.Plan) []rejection.Finding {
	findings := r.reader.unreadableReferences(plan)
	planned := map[v1alpha1.ObjectKey]bool{}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		for _, child := range node.Children {
			planned[child.Key] = true
			if err := r.inventory.child(child.Key).err; err != nil {
				findings = append(findings, r.inventory.withWaysOut(rejection.Finding{Node: node, Key: child.Key, Err: err}))
			}
		}
	}
	for _, row := range r.inventory.rows {
		if err := r.inventory.child(row.Key()).err; row.Name != "" && !planned[row.Key()] && err != nil {
			findings = append(findings, rejection.Finding{Node: nodeOf(row), Key: row.Key(), Err: err})
		}
	}
	return findings
}

// describeRows is the plan's inventory, with what this call has found out about each child.
func (r *report) describeRows(plan *engine.Plan) []v1alpha1.ComposedResource {
	rows := engine.Rows(plan, r.inventory.rows)
	for i := range rows {
		if rows[i].Name != "" {
			r.describeRow(plan, &rows[i])
		}
		r.describeAwaited(plan, &rows[i])
	}
	r.describeNotValidYet(plan, rows)
	r.diagnoser(plan).Explain(rows)
	r.scope.request.acknowledgeLosses(rows)
	rows = keepMessages(rows, r.inventory.stored)
	failed := map[string]v1alpha1.ComposedResource{}
	for _, row := range rows {
		if _, known := failed[row.ID]; row.State == v1alpha1.StateFailed && !known {
			failed[row.ID] = row
		}
	}
	for i := range rows {
		r.describeReason(plan, &rows[i], failed)
	}
	r.passOnDelays(plan, rows)
	return r.inventory.withoutDenied(rows)
}

func (r *report) describeRow(plan *engine.Plan, row *v1alpha1.ComposedResource) {
	key := row.Key()
	state, observed := r.inventory.child(key), r.inventory.observed[key]
	if row.RequestedHash != "" && state.live != nil && row.RequestedHash == hashOf(state.live) {
		fate.EndRequest(row)
	}
	if row.RequestedNames != "" && state.live != nil && !r.inventory.unsettled[v1alpha1.NodeID(row.ID)] && plannedHash(plan, *row) == hashOf(state.live) {
		fate.RequestNames(row, "")
	}
	planned := row.Reason
	switch {
	case row.State == v1alpha1.StateOrphaned:
	case row.State == v1alpha1.StateDeleting: // Prune also looks at what the child contains
		*row = dropped(plan, *row)
		*row = decided(*row, deletion.Facts{Cause: row.Cause}.With(fate.InRow(*row)))
	case errors.Is(state.err, context.Canceled): // nothing is wrong with the child: there was no time for it
	case errors.Is(state.err, plane.ErrOutOfTime):
		row.State, row.WaitingFor = v1alpha1.StatePending, ""
		pass.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: engine.Describe(*row) + " " + engine.NotWrittenYet}.PutInto(row)
	case errors.Is(state.err, rejection.ErrOvertaken):
		row.State, row.WaitingFor = v1alpha1.StatePending, ""
		pass.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: engine.Describe(*row) + ": " + rejection.ErrOvertaken.Error()}.PutInto(row)
	case state.err != nil:
		row.State, row.WaitingFor = v1alpha1.StateFailed, ""
		if r.scope.awaitsClaim(key.Target, state.err) {
			row.State = v1alpha1.StatePending
		}
		rejection.Classify(r.scope.request.subject(), rejection.Finding{Node: nodeOf(*row), Key: key, Err: state.err}).PutInto(row)
	case state.skipped != nil:
		row.State = v1alpha1.StateUnverified
		pass.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: state.skipped.Error()}.PutInto(row)
	case state.delay != nil:
		row.State, row.WaitingFor = v1alpha1.StatePending, ""
		explainDelay(*row, state.delay).PutInto(row)
	case row.State == v1alpha1.StateReady && r.inventory.standIn(key) != nil:
		r.describeStandIn(row)
	case observed != nil && isTerminating(observed) && !plan.IsCleanedUp(*row):
		row.State, row.WaitingFor = v1alpha1.StatePending, ""
		why := goingAway(observed, row.Target, r.reader.secrets)
		going := engine.Describe(*row) + " " + why.Message
		why.Message = going + engine.CreatedAgain
		if isBeingLost(r.inventory.row(key), observed) {
			why = explainLoss(going, observed)
		}
		why.PutInto(row)
	}
	if engine.IsPipelineReason(planned) && row.Reason != v1alpha1.ReasonNameTaken && row.Reason != v1alpha1.ReasonHostGivenUp {
		row.Reason = planned // whatever else passes, the child can't be written before the pipeline works
	}
}

// describeReason says of a pending child what is wrong with the node that it waits for.
func (r *report) describeReason(plan *engine.Plan, row *v1alpha1.ComposedResource, failed map[string]v1alpha1.ComposedResource) {
	if row.State != v1alpha1.StatePending {
		return
	}
	if row.Name != "" && row.WaitingFor == "" {
		// Follow the unsettled dependencies to the first node that blocks the others.
		node := plan.Node(v1alpha1.NodeID(row.ID))
		for node != nil {
			dependency, blocked := r.inventory.unsettledDependency(node)
			if !blocked {
				break
			}
			row.WaitingFor = string(dependency)
			await(row, v1alpha1.ReasonNotWritten, plan.Explain(&engine.Waiting{Node: dependency}))
			node = plan.Node(dependency)
		}
	}
	if reason, is := failed[row.WaitingFor]; is {
		await(row, v1alpha1.ReasonPending, engine.Describe(reason)+" has failed: "+reason.Message)
	}
}

// await explains a row by another node. A failed pipeline stays its reason.
func await(row *v1alpha1.ComposedResource, reason, message string) {
	if engine.IsPipelineReason(row.Reason) {
		reason = row.Reason
	}
	pass.Explanation{Reason: reason, Message: message}.PutInto(row)
}

// numbers in an answer change from one attempt to the next: what a quota has used, ports, times.
var numbers = regexp.MustCompile("[0-9]+")

// keepMessages keeps the earlier messages of failed rows if only numbers have changed in them. Otherwise each attempt would write
// another status.
func keepMessages(rows, before []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	earlier := byChild(before)
	for i := range rows {
		row := &rows[i]
		old := earlier[childOf(*row)]
		if (row.State == v1alpha1.StateFailed || row.State == v1alpha1.StateDeleting) && old.State == row.State &&
			numbers.ReplaceAllString(old.Message, "0") == numbers.ReplaceAllString(row.Message, "0") {
			row.Message = old.Message
		}
	}
	return rows
}

// child identifies a row. Several rows may have no name; their nodes differ.
type child struct {
	id string
	v1alpha1.ObjectKey
}

func childOf(row v1alpha1.ComposedResource) child { return child{row.ID, row.Key()} }

func byChild(rows []v1alpha1.ComposedResource) map[child]v1alpha1.ComposedResource {
	out := make(map[child]v1alpha1.ComposedResource, len(rows))
	for _, row := range rows {
		out[childOf(row)] = row
	}
	return out
}

// SetHealth describes an instance of which no child is looked at. Its inventory and the author's fields stay, and so do conditions that health
// doesn't have: they speak of the generation that they were made for.
func SetHealth(instance *unstructured.Unstructured, health engine.Health) error {
	composition, err := engine.CompositionOf(instance)
	if err != nil {
		return err
	}
	return setStatus(instance, status{composition: composition, health: health})
}

func setStatus(instance *unstructured.Unstructured, s status) error {
	conditions, err := mergeConditions(instance, s)
	if err != nil {
		return err
	}
	own, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&struct {
		Composition v1alpha1.Composition `json:"composition"`
		Conditions  []metav1.Condition   `json:"conditions"`
	}{s.composition, conditions})
	if err != nil {
		return fmt.Errorf("status: %w", err)
	}
	before, _ := instance.Object["status"].(map[string]any)
	earlier := before["conditions"]
	fields := map[string]any{}
	if before != nil && (s.plan == nil || s.partial) {
		fields = runtime.DeepCopyJSON(before)
	}
	hasAuthorsState := readiness.HasAuthorsState(instance)
	if !hasAuthorsState {
		delete(fields, "state") // krop's word must not pass for the author's in a revision that declares the field
	}
	if s.plan != nil {
		hasAuthorsState = s.declaresState
		maps.Copy(fields, runtime.DeepCopyJSON(s.plan.Status))
	}
	maps.Copy(fields, own)
	if err := readiness.SetState(fields, s.health.Summary, hasAuthorsState); err != nil {
		return fmt.Errorf("status: %w", err)
	}
	if s.reportsGeneration {
		fields[v1alpha1.FieldObservedGeneration] = s.composition.ObservedGeneration
	}
	if delete(fields, v1alpha1.FieldBlockedBy); s.health.BlockedBy != "" {
		fields[v1alpha1.FieldBlockedBy] = s.health.BlockedBy
	}
	instance.Object["status"] = fields
	return trim(instance, s, earlier)
}

// trim shortens a status that is too large for etcd. It removes what is said of objects that are only read. If that isn't enough, it
// also removes the author's fields, and the messages and dependencies of rows. What remains then is the inventory, and conditions
// that say why. earlier has the previous conditions, whose times are kept.
func trim(instance *unstructured.Unstructured, s status, earlier any) error {
	fits := func() error { return budget.Limits{}.Check(budget.StoredBytes, engine.JSONSize(instance.Object)) }
	if fits() == nil {
		return nil
	}
	unstructured.RemoveNestedField(instance.Object, "status", "composition", "references")
	over := fits()
	if over == nil || s.trimmed {
		return over
	}
	s.composition.References = nil
	rows := slices.Clone(s.composition.Resources)
	for i := range rows {
		rows[i].Message, rows[i].WaitingFor, rows[i].DependsOn, rows[i].Details, rows[i].Workloads = "", "", nil, nil, nil
		rows[i].Volumes = nil
	}
	s.composition.Resources = rows
	rest := map[string]any{}
	if earlier != nil {
		rest["conditions"] = earlier
	}
	if err := readiness.SetState(rest, s.health.Summary, readiness.HasAuthorsState(instance)); err != nil {
		return fmt.Errorf("status: %w", err)
	}
	instance.Object["status"] = rest
	return setStatus(instance, status{
		composition: s.composition, evaluated: true, trimmed: true, stalled: true, reportsGeneration: s.reportsGeneration,
		health: engine.Summarize(nil, rows, fmt.Errorf("fields of status are left out: %w", over)),
	})
}

// mergeConditions returns krop's conditions, the author's, and that for kstatus. One whose status hasn't changed keeps its time.
func mergeConditions(instance *unstructured.Unstructured, s status) ([]metav1.Condition, error) {
	known, err := engine.StatusConditions(instance)
	if err != nil {
		return nil, err
	}
	given := slices.Concat(s.health.Conditions, s.author)
	isGiven := func(condition string) bool {
		return slices.ContainsFunc(given, func(c engine.Condition) bool { return c.Type == condition })
	}
	had := storedKstatus(known)
	var others []metav1.Condition
	for _, old := range known {
		renewal, isAdvisory := engine.RenewalOf(old)
		switch {
		case isGiven(old.Type), old.Type == had.Type:
		case isAdvisory && s.renews(renewal): // it has ended, since it is not given again
		case isAdvisory, !s.evaluated:
			others = append(others, old)
		case s.unknown != nil:
			unknown := *s.unknown
			unknown.Type = old.Type
			given = append(given, unknown)
		}
	}
	if next := s.kstatus(instance, had); next.Type != "" && !isGiven(next.Type) && meta.FindStatusCondition(others, next.Type) == nil {
		given = append(given, next)
	}
	now := metav1.Now()
	conditions := make([]metav1.Condition, 0, len(given)+len(others))
	for _, g := range given {
		meta.SetStatusCondition(&known, metav1.Condition{
			Type: g.Type, Status: metav1.ConditionStatus(g.Status), Reason: g.Reason, Message: g.Message,
			ObservedGeneration: instance.GetGeneration(), LastTransitionTime: now,
		})
		conditions = append(conditions, *meta.FindStatusCondition(known, g.Type))
	}
	return append(conditions, others...), nil
}

// renews says whether the status has all advisory conditions of this sort that apply.
func (s status) renews(renewal engine.Renewal) bool {
	switch renewal {
	case engine.WithConditions:
		return s.evaluated
	case engine.WithFields:
		return s.plan != nil
	default:
		return true
	}
}

// nodeOf is what a row tells of its node.
func nodeOf(row v1alpha1.ComposedResource) *engine.NodePlan {
	gvr := row.GVR()
	return &engine.NodePlan{Node: &engine.Node{
		ID: v1alpha1.NodeID(row.ID), Target: row.Target, GVR: gvr, GVK: gvr.GroupVersion().WithKind(row.Kind),
	}}
}
