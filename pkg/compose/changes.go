package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// maxChangedBytes bounds the fields in Changes. Each child is listed anyway, which takes some 200 bytes.
const maxChangedBytes = 1 << 20

// changes says what would happen to the children. rows is the inventory after preflight.
func (p *preflight) changes(ctx context.Context, plan *engine.Plan, rows []v1alpha1.ComposedResource) *v1alpha1.Changes {
	changed, unchanged := p.compare(plan, rows)
	p.markAnyway(ctx, changed)
	redact := p.scope.request.Redact
	if redact == nil {
		redact = redacted
	}
	out, left := &v1alpha1.Changes{Host: plan.Host, Unchanged: unchanged}, maxChangedBytes
	for _, each := range changed {
		shown := redact(*each.ChildChange)
		p.dataGuard.mark(&shown, each)
		left = shorten(&shown, left)
		out.Children = append(out.Children, shown)
	}
	return out
}

// compared is what would happen to the child of a row.
type compared struct {
	*v1alpha1.ChildChange
	child child
	// predecessor is the child whose place it takes under another name; usually zero.
	predecessor v1alpha1.ObjectKey
	// after is what the child would look like; nil if it would not be written.
	after *unstructured.Unstructured
}

// compare compares the existing children with the results of their dry runs.
func (p *preflight) compare(plan *engine.Plan, rows []v1alpha1.ComposedResource) (changed []compared, unchanged int) {
	c := changing{
		scope: p.scope, inventory: p.inventory,
		plan: plan, wanted: map[v1alpha1.ObjectKey]engine.Child{}, replaced: map[string]v1alpha1.ComposedResource{},
		after: map[v1alpha1.ObjectKey]*unstructured.Unstructured{}, secretive: secretive(p.scope.request.Program),
	}
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			c.wanted[child.Key] = child
		}
	}
	c.pair(rows)
	for _, row := range rows {
		change := c.of(row)
		if change == nil {
			continue
		}
		if change.Action == v1alpha1.ActionUpdate && len(change.Fields) == 0 && change.Message == "" {
			unchanged++
			continue
		}
		each := compared{ChildChange: change, child: childOf(row), after: c.after[row.Key()]}
		if predecessor, has := c.replaced[row.ID]; has && change.Action == v1alpha1.ActionReplace {
			each.predecessor = predecessor.Key()
		}
		changed = append(changed, each)
	}
	return changed, unchanged
}

// redacted removes what the consumer must not see: names and contents of objects in other workspaces.
func redacted(change v1alpha1.ChildChange) v1alpha1.ChildChange {
	if change.Target == v1alpha1.TargetConsumer {
		return change
	}
	return v1alpha1.ChildChange{
		ID: change.ID, Target: change.Target, Kind: change.Kind, Action: change.Action, Anyway: change.Anyway, WaitingFor: change.WaitingFor,
	}
}

// shorten leaves out the fields that there is no room for, and returns the room that is left.
func shorten(change *v1alpha1.ChildChange, left int) int {
	for i, field := range change.Fields {
		if left -= len(field.Path) + len(field.Old) + len(field.New); left < 0 {
			change.Fields, change.MoreFields = change.Fields[:i], len(change.Fields)-i
			return 0
		}
	}
	return left
}

type changing struct {
	scope     *scope
	inventory *inventory
	plan      *engine.Plan
	wanted    map[v1alpha1.ObjectKey]engine.Child
	// replaced are children that are deleted while another child of the same node takes their place, by node.
	replaced map[string]v1alpha1.ComposedResource
	// after is what children would look like that would be written.
	after map[v1alpha1.ObjectKey]*unstructured.Unstructured
	// secretive nodes have values that are not shown.
	secretive map[v1alpha1.NodeID]bool
}

// pair finds the nodes whose only child gets another name or namespace.
func (c *changing) pair(rows []v1alpha1.ComposedResource) {
	for _, row := range rows {
		node := c.plan.Node(v1alpha1.NodeID(row.ID))
		_, isPaired := c.replaced[row.ID]
		isSucceeded := c.isDeleted(row) || row.Reason == v1alpha1.ReasonKeptForWorkloads
		if !isSucceeded || isPaired || node == nil || node.Collection || len(node.Children) != 1 {
			continue
		}
		successor := node.Children[0].Key
		if successor.GroupResource == row.Key().GroupResource && successor.Target == row.Target && c.inventory.child(successor).live == nil {
			c.replaced[row.ID] = row
		}
	}
}

func (c *changing) isDeleted(row v1alpha1.ComposedResource) bool {
	return row.Name != "" && row.State == v1alpha1.StateDeleting && !row.DeletionPolicy.Keeps() && c.inventory.child(row.Key()).live != nil
}

// of returns what would happen to the child of a row; nil if the row has no child and won't get one.
func (c *changing) of(row v1alpha1.ComposedResource) *v1alpha1.ChildChange {
	change := &v1alpha1.ChildChange{ID: row.ID, Target: row.Target, Kind: row.Kind, Namespace: row.Namespace, Name: row.Name}
	state := &childState{}
	if row.Name != "" {
		state = c.inventory.child(row.Key())
	}
	child, wanted := c.wanted[row.Key()]
	// A resource that waits keeps its children until then, but the write decides about them.
	isWaiting := row.State == v1alpha1.StatePending || row.State == v1alpha1.StateFailed
	if isWaiting && row.Cause != "" && c.plan.DemandFor(row) == fate.Dropped {
		row = decided(row, deletion.Facts{Cause: row.Cause}.With(fate.InRow(row)))
	}
	goesLater := row.Reason == v1alpha1.ReasonKeptForWorkloads
	switch {
	case row.State == v1alpha1.StateDeleting, goesLater:
		return c.removed(row, change)
	case row.State == v1alpha1.StateOrphaned && state.live == nil: // it was one before
		return nil
	case row.State == v1alpha1.StateOrphaned:
		change.Action, change.Message = v1alpha1.ActionRelease, row.Message
	case wanted && child.Run.CleanedUp:
		change.Action = v1alpha1.ActionUpdate // of no field
	case wanted && state.err == nil && (c.inventory.observed[row.Key()] != nil || state.skipped != nil):
		c.written(child, state, change)
	case row.State == v1alpha1.StateIgnored || row.State == v1alpha1.StateReady:
		return nil
	default:
		change.Action, change.WaitingFor, change.Message = v1alpha1.ActionWait, row.WaitingFor, row.Message
	}
	return change
}

func (c *changing) removed(row v1alpha1.ComposedResource, change *v1alpha1.ChildChange) *v1alpha1.ChildChange {
	state := c.inventory.child(row.Key())
	if successor, is := c.replaced[row.ID]; is && successor.Key() == row.Key() || state.live == nil && state.err == nil {
		return nil // its successor's row says it, or it is gone
	}
	if change.Action = v1alpha1.ActionDelete; row.DeletionPolicy.Keeps() {
		change.Action = v1alpha1.ActionRelease
	}
	return change
}

// written describes a child that would be created or updated. It would look like the result of its dry run or, without a dry run,
// like the blueprint says.
func (c *changing) written(child engine.Child, state *childState, change *v1alpha1.ChildChange) {
	before, after := state.live, c.inventory.observed[child.Key]
	if state.skipped != nil {
		change.Message = "dry run skipped: " + state.skipped.Error()
		after = child.Object
	}
	if state.growsTo != "" {
		change.Message = "its volume claims grow to " + state.growsTo
	}
	predecessor, replaces := c.replaced[change.ID]
	row := c.inventory.row(child.Key)
	switch {
	case before == nil && replaces:
		change.Action, before = v1alpha1.ActionReplace, c.inventory.child(predecessor.Key()).live
	case before == nil:
		change.Action, after = v1alpha1.ActionCreate, child.Object // without defaults, which nobody has asked for
	case state.replaces:
		change.Action = v1alpha1.ActionReplace
	case isTerminating(before):
		change.Action, before, after = v1alpha1.ActionReplace, nil, child.Object
	case c.inventory.otherWriterOf(state) != "" && c.scope.request.changesContent(before, after, c.inventory.otherWriterOf(state)):
		change.Action = v1alpha1.ActionUpdate // its user has to see what a confirmation would do
	case row == nil || !c.scope.request.owns(*row, before):
		// What it was is not the instance's to tell.
		change.Action, before, after = v1alpha1.ActionAdopt, nil, c.plan.Node(v1alpha1.NodeID(change.ID)).WithExternal(child.Object, nil)
	default:
		change.Action = v1alpha1.ActionUpdate
	}
	c.after[child.Key] = c.unmarked(after)
	if change.Action == v1alpha1.ActionUpdate && (state.skipped != nil || before == after) {
		return
	}
	if state.skipped != nil {
		before = nil // compared with what no server has completed, it would seem to lose fields
	}
	change.Fields = engine.Diff(c.unmarked(before), c.unmarked(after))
	if state.replaces && before != nil { // no server has completed the successor
		change.Fields = slices.DeleteFunc(change.Fields, func(field v1alpha1.FieldChange) bool {
			return field.New == nil || bytes.Equal(bytes.Trim(field.Old, `"`), field.New)
		})
	}
	if c.secretive[v1alpha1.NodeID(change.ID)] {
		hideValues(change.Fields)
	}
}

// secretive returns the nodes whose templates copy values of Secrets, or of nodes that do so. Whoever may create an instance may not
// be allowed to read these. Metadata and status of a Secret or a copy are no such values. Functions may copy all that they see.
func secretive(program *engine.Program) map[v1alpha1.NodeID]bool {
	nodes := program.Nodes
	secrets, copies := map[v1alpha1.NodeID]bool{}, map[v1alpha1.NodeID]bool{}
	secret := corev1.SchemeGroupVersion.WithKind("Secret")
	seesSecrets := getsDetails(program) || slices.ContainsFunc(nodes, func(node engine.Node) bool { return node.Produced && node.GVK == secret })
	for _, node := range nodes {
		secrets[node.ID] = node.GVK == secret
		copies[node.ID] = node.Produced && seesSecrets || slices.ContainsFunc(node.DependsOn, func(on v1alpha1.NodeID) bool {
			return (secrets[on] || copies[on]) && (node.Produced || readsContent(node, on))
		})
	}
	return copies
}

// readsContent says whether a node reads more of another than metadata and status. Reads doesn't list everything.
func readsContent(node engine.Node, on v1alpha1.NodeID) bool {
	known := false
	for _, read := range node.Reads {
		of, path, _ := strings.Cut(read, ".")
		if of != string(on) {
			continue
		}
		known = true
		if field, _, _ := strings.Cut(path, "."); field != "metadata" && field != "status" {
			return true
		}
	}
	return !known
}

func hideValues(fields []v1alpha1.FieldChange) {
	hidden := json.RawMessage(strconv.Quote(v1alpha1.HiddenValue))
	for i := range fields {
		if fields[i].Old != nil {
			fields[i].Old = hidden
		}
		if fields[i].New != nil {
			fields[i].New = hidden
		}
	}
}

func (c *changing) unmarked(object *unstructured.Unstructured) *unstructured.Unstructured {
	if object == nil {
		return nil
	}
	out := engine.Unmarked(object, c.scope.request.Instance.GetUID())
	if _, isProduced := out.GetAnnotations()[v1alpha1.AnnotationProducedKey]; isProduced {
		unstructured.RemoveNestedField(out.Object, "metadata", "annotations", v1alpha1.AnnotationProducedKey)
		unstructured.RemoveNestedField(out.Object, "metadata", "labels", v1alpha1.LabelComposite)
	}
	return out
}

// getsDetails says whether a program's functions may see connection details.
func getsDetails(program *engine.Program) bool {
	return program.Pipeline != nil && program.Pipeline.Composite != nil && slices.ContainsFunc(program.Nodes, func(node engine.Node) bool {
		return node.Produced && composite.MayHaveDetails(program.Pipeline.Schemas[node.GVK])
	})
}
