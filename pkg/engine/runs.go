package engine

import (
	"cmp"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// maxRunResult bounds what the inventory keeps of a finished child. A Job takes a quarter of it.
const maxRunResult = 2048

// Run is what a plan knows of a child with updatePolicy RunOnce.
type Run struct {
	// Hash is that of the rendered template, without krop's marks. See repeatSeparator for what may follow.
	Hash string
	// Outdated says that the observed child was made from another template, or is to be repeated.
	Outdated bool
	// repeated is the row's RepeatUID.
	repeated types.UID
	// CleanedUp says that the child has finished, and is gone or going, or is not repeated for its new template. Then
	// Child.Observed only stands in for it.
	CleanedUp bool
}

// runOf is called with a rendered object before it is marked.
func runOf(node *Node, object *unstructured.Unstructured) Run {
	if node.UpdatePolicy != v1alpha1.UpdateRunOnce {
		return Run{}
	}
	if node.BeforeDeletion > 0 {
		return Run{Hash: stepRun}
	}
	return Run{Hash: hashOfRun(node.WithExternal(object, nil))}
}

// planRun completes the child's Run.
func (p *planner) planRun(node *NodePlan, child *Child) {
	if child.Run.Hash == "" || child.Run.Hash == stepRun {
		return
	}
	live, row := child.Observed, p.storedRow(child.Key)
	result := ""
	if row.RunHash == child.Run.Hash {
		result = row.RunResult
	}
	child.Run.repeated = row.RepeatUID
	if hash, kept := node.unrepeated(row, live, child.Run.Hash); kept != "" {
		child.Run.Hash, result = hash, kept
	} else if live != nil {
		child.Run.Outdated = child.HasOtherTemplate(live) || child.Run.Repeats(live)
		if child.Run.Outdated || live.GetDeletionTimestamp() == nil {
			return
		}
		result = cmp.Or(node.resultOf(live, !node.HasReadyWhen), result)
	}
	var kept runResult
	if json.Unmarshal([]byte(result), &kept) != nil || child.Run.repeatsUID(kept.UID) {
		return
	}
	child.Observed, child.Run.CleanedUp = WithData(child.Object).DeepCopy(), true
	child.Observed.SetUID(kept.UID)
	child.Observed.SetCreationTimestamp(kept.Created)
	child.Observed.Object["status"] = kept.Status
}

// ranAs has what a row still knows of a run that was cleaned up; nil if that is nothing.
func ranAs(row v1alpha1.ComposedResource) *unstructured.Unstructured {
	var kept runResult
	if json.Unmarshal([]byte(row.RunResult), &kept) != nil {
		return nil
	}
	object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": row.APIVersion, "kind": row.Kind, "status": kept.Status}}
	object.SetNamespace(row.Namespace)
	object.SetName(row.Name)
	object.SetUID(kept.UID)
	return object
}

func (p *planner) storedRow(key v1alpha1.ObjectKey) v1alpha1.ComposedResource {
	return p.storedRows()[key]
}

func (p *planner) storedRows() map[v1alpha1.ObjectKey]v1alpha1.ComposedResource {
	if p.stored == nil {
		composition, _ := CompositionOf(p.naming.instance) // whoever acts on the plan has read it before
		p.stored = make(map[v1alpha1.ObjectKey]v1alpha1.ComposedResource, len(composition.Resources))
		for _, row := range composition.Resources {
			p.stored[row.Key()] = row
		}
	}
	return p.stored
}

// HasOtherTemplate says whether krop has made an object from another template, for a child whose update policy replaces it. The labels
// don't count that change when a resource is renamed, or when an instance takes a child back.
func (c Child) HasOtherTemplate(live *unstructured.Unstructured) bool {
	hash := live.GetAnnotations()[v1alpha1.AnnotationDesiredHash]
	if hash == "" || c.hashed == nil {
		return false
	}
	relabelled, labels, annotations := c.hashed.DeepCopy(), c.hashed.GetLabels(), c.hashed.GetAnnotations()
	if hash == annotations[v1alpha1.AnnotationDesiredHash] {
		return false
	}
	for _, key := range []string{v1alpha1.LabelNode, v1alpha1.LabelInstanceUID, v1alpha1.LabelInstallation, v1alpha1.LabelConsumerCluster} {
		if value, has := live.GetLabels()[key]; has {
			labels[key] = value
		}
	}
	relabelled.SetLabels(labels)
	if delete(annotations, v1alpha1.AnnotationDesiredHash); len(annotations) == 0 {
		annotations = nil
	}
	relabelled.SetAnnotations(annotations)
	return hash != hashJSON(relabelled.Object)
}

// IsCleanedUp says whether the row's child has finished, and is not to be created again.
func (p *Plan) IsCleanedUp(row v1alpha1.ComposedResource) bool {
	node, key := writer(p, row), row.Key()
	return node != nil && slices.ContainsFunc(node.Children, func(child Child) bool { return child.Key == key && child.Run.CleanedUp })
}

// describeRun notes in a row what its child was made from, and how it has ended. Results of dry runs, which have no UID, change nothing.
func (p *Plan) describeRun(row *v1alpha1.ComposedResource, before v1alpha1.ComposedResource, node *NodePlan, child Child) {
	if child.Run.Hash == "" {
		return
	}
	row.RunHash, row.RunResult = before.RunHash, before.RunResult
	row.RepeatUID = before.RepeatUID
	if live := p.observed[child.Key]; live != nil && live.GetUID() != "" && !child.Run.Outdated {
		row.RunHash, row.RunResult = child.Run.Hash, node.resultOf(live, node.Ready || child.Ready)
		row.RepeatUID = ""
	}
	if child.Run.CleanedUp {
		row.UID, row.Creation, row.RunResult = before.UID, before.Creation, cmp.Or(row.RunResult, before.RunResult)
		row.RunHash = child.Run.Hash
		if live := p.observed[child.Key]; live == nil || live.GetDeletionTimestamp() != nil {
			row.Message = cmp.Or(row.Message, "has finished, and was cleaned up")
		}
	}
	// readyWhen would wait forever for a failed run, and a run that was cleaned up has not been checked by its row yet.
	isUnchecked := row.Reason == v1alpha1.ReasonNotChecked
	isWaiting := row.State == v1alpha1.StateApplied && !child.Run.Outdated
	if isWaiting || isUnchecked {
		if own := readiness.Of(readiness.Input{Object: child.Observed, Known: node.knownKind()}); own.Level == readiness.Failed {
			p.reportReadiness(row, child.Observed, own)
		}
	}
}

// noteResult is describeRun for a child that finishes while its template can't be rendered.
func (p *Plan) noteResult(row *v1alpha1.ComposedResource, node *NodePlan) {
	if live := p.observed[row.Key()]; live != nil && row.RunHash != "" {
		row.RunResult = cmp.Or(node.resultOf(live, !node.HasReadyWhen), row.RunResult)
	}
}

// runResult is the format of a row's RunResult.
type runResult struct {
	UID     types.UID      `json:"uid"`
	Created metav1.Time    `json:"created"`
	Status  map[string]any `json:"status"`
}

// resultOf is empty unless the child has finished. ready says whether all readyWhen hold.
func (n *NodePlan) resultOf(live *unstructured.Unstructured, ready bool) string {
	if !readiness.HasFinished(n.readinessInput(live, ready)) {
		return ""
	}
	text, _ := json.Marshal(runResult{UID: live.GetUID(), Created: live.GetCreationTimestamp(), Status: n.keptStatus(live)}) // it came as JSON
	return string(text)
}

// outcomeFields of a status say how a child has ended.
var outcomeFields = []string{"phase", "succeeded", "failed", "startTime", "completionTime"}

// keptStatus is the part of a status that says how the child has ended, or that the blueprint reads. The consumer can see it, so it has
// no more than that.
func (n *Node) keptStatus(live *unstructured.Unstructured) map[string]any {
	status, _, _ := unstructured.NestedMap(live.Object, "status")
	conditions, _ := status["conditions"].([]any)
	for _, condition := range conditions {
		fields, _ := condition.(map[string]any)
		maps.DeleteFunc(fields, func(name string, _ any) bool { return name != "type" && name != "status" && name != "reason" })
	}
	kept := map[string]any{}
	for _, name := range slices.Concat(outcomeFields, []string{"conditions"}, n.StatusReads) {
		if value, has := status[name]; has && JSONSize(kept)+JSONSize(value) <= maxRunResult {
			kept[name] = value
		}
	}
	return kept
}

// WithoutRunFinalizer returns a copy of a child without v1alpha1.FinalizerRun.
func WithoutRunFinalizer(child *unstructured.Unstructured) *unstructured.Unstructured {
	out, finalizers := child.DeepCopy(), child.GetFinalizers()
	if at := slices.Index(finalizers, v1alpha1.FinalizerRun); at >= 0 {
		out.SetFinalizers(slices.Delete(finalizers, at, at+1))
	}
	return out
}

// Repetition says whether a plan makes a run again that has succeeded.
type Repetition int

// The values of Repetition.
const (
	RepeatsNot Repetition = iota
	// MayRepeat is for a resource that can't be rendered yet.
	MayRepeat
	Repeats
)

// HasSucceeded says whether the row's child is a run that has ended well.
func HasSucceeded(row v1alpha1.ComposedResource) bool {
	return row.RunResult != "" && row.State == v1alpha1.StateReady
}

// RepeatsRun is only about the runs of nodes with Overwrites.
func (p *Plan) RepeatsRun(row v1alpha1.ComposedResource) Repetition {
	node := writer(p, row)
	if node == nil || !node.Overwrites || !HasSucceeded(row) {
		return RepeatsNot
	}
	if node.undecided() {
		return MayRepeat
	}
	for _, child := range node.Children {
		isSame := child.Key == row.Key()
		if isSame && child.Run.Hash != row.RunHash && !child.Run.CleanedUp {
			return Repeats
		}
		if !isSame && !node.Collection { // under another name
			return Repeats
		}
	}
	return RepeatsNot
}
