package graph

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// Explanation says why an instance is not ready. It is the output of krop why -o json.
type Explanation struct {
	Instance Instance `json:"instance"`
	// Path leads from the instance to the cause: through nested instances, and to one of their children. Empty if it is ready.
	Path []Step `json:"path"`
	// Waiting are the resources that wait for the cause.
	Waiting []string `json:"waiting,omitempty"`
	// Others are resources with another cause.
	Others []string `json:"others,omitempty"`
	// Orphans are children with data that the instance no longer needs. They don't keep it from being ready.
	Orphans []string `json:"orphans,omitempty"`
	// Missing are produced children that don't exist, and can't be written while the pipeline fails.
	Missing []string `json:"missing,omitempty"`
	// Notes are about further children that report Synced=False, are not valid yet, or are not checked.
	Notes []Step `json:"notes,omitempty"`
	// Advice is what the reader can do about the cause.
	Advice *Advice `json:"advice,omitempty"`
}

// Step is one resource on the way to the cause, and what is known of it. ResourceID is empty if it is the instance itself.
type Step struct {
	ResourceID string `json:"resourceId,omitempty"`
	Message    string `json:"message"`
}

// Explain finds the shortest way from the instance to what keeps it from being ready, or from being gone.
func (g *Graph) Explain(commands Commands) *Explanation {
	if g.Instance.isBlueprint() {
		return g.explainBlueprint(commands)
	}
	out := &Explanation{Instance: g.Instance, Path: []Step{}, Orphans: g.orphans(), Missing: g.missing()}
	defer out.addNotes(g)
	if g.Instance.Orphaned {
		out.Path = append(out.Path, Step{Message: g.Instance.Message})
		out.Advice = commands.adviseOn(g, v1alpha1.ReasonOrphaned)
		return out
	}
	if g.Instance.Paused {
		out.Path = append(out.Path, Step{Message: g.Instance.Message})
		out.Advice = commands.adviseOn(g, v1alpha1.ReasonPaused)
		return out
	}
	if g.Instance.Hold != "" {
		out.Path, out.Advice = append(out.Path, Step{Message: g.Instance.Message}), commands.adviseOn(g, v1alpha1.ReasonHeld)
		return out
	}
	if g.Instance.Ready == metav1.ConditionTrue {
		switch g.Instance.reason {
		case v1alpha1.ReasonClaimNotAccepted:
			out.Path = append(out.Path, Step{Message: g.Instance.Message})
			out.Advice = commands.acceptClaims(g.Instance)
		case v1alpha1.ReasonRevisionRejected:
			out.Path = append(out.Path, Step{Message: g.Instance.Message})
		}
		return out
	}
	if engine.IsUnfitReason(g.Instance.reason) {
		out.Path, out.Advice = append(out.Path, Step{Message: g.Instance.Message}), commands.adviseOn(g, g.Instance.reason)
		return out
	}
	causes := g.causes()
	if len(causes) == 0 {
		out.Path = append(out.Path, Step{Message: cmp.Or(g.Instance.Message, notSeenYet)})
		out.Advice = commands.adviseInstance(g)
		return out
	}
	for _, other := range causes[1:] {
		if other.ResourceID != causes[0].ResourceID && !other.blamesPipeline() {
			out.Others = append(out.Others, other.ResourceID)
		}
	}
	out.Others = slices.Compact(out.Others)
	out.Waiting = g.waitingFor(causes[0])
	out.follow(commands, g, causes[0])
	switch {
	case g.Instance.isDeleted, out.Advice == nil:
	case g.Instance.isMoving:
		out.Advice.Text = duringMove + out.Advice.Text
	case g.Instance.isRevisionUnproven:
		out.Advice.Text = afterRevision + out.Advice.Text
	}
	return out
}

func (g *Graph) orphans() (names []string) {
	for _, node := range g.Nodes {
		if node.State == v1alpha1.StateOrphaned {
			names = append(names, node.describe())
		}
	}
	return names
}

// cause is the child of a nested instance because of which that isn't ready, or lacks a value; nil if none is known.
func (g *Graph) cause() *Node {
	if g == nil {
		return nil
	}
	if causes := g.causes(); len(causes) > 0 {
		return &causes[0]
	}
	awaited := g.awaitedByStatus()
	if awaited == nil || g.Instance.isDeleted {
		return nil
	}
	_, lacks, _ := strings.Cut(g.Instance.Message, engine.LeftOut)
	return awaited.lacking(v1alpha1.ReasonPending, cmp.Or(lacks, g.Instance.Message))
}

// awaitedByStatus is the node that lacks a value for the instance's status; nil if there is none.
func (g *Graph) awaitedByStatus() *Node {
	if g.Instance.statusWaitingFor == "" {
		return nil
	}
	resource, path := reading(g.Instance.statusWaitingFor)
	nodes := slices.DeleteFunc(slices.Clone(g.Nodes), func(node Node) bool { return node.ResourceID != resource })
	if len(nodes) == 0 {
		return nil
	}
	var index uint
	if _, err := fmt.Sscanf(path, "[%d]", &index); err != nil || index >= uint(len(nodes)) || nodes[0].Collection != nil {
		index = 0
	}
	return &nodes[index]
}

// lacking is a node that is ready, and lacks a value that somebody needs. The message says which.
func (n Node) lacking(reason, message string) *Node {
	n.State, n.Health, n.Reason, n.Message = v1alpha1.StateApplied, Progressing, reason, message
	return &n
}

const notSeenYet = "krop has not looked at it yet"

// causes are the nodes that keep the instance from being ready and wait for no other node, the most urgent first.
func (g *Graph) causes() []Node {
	if g.Instance.runsLastSteps { // no child is deleted meanwhile
		return nil
	}
	var causes []Node
	for _, node := range g.Nodes {
		if node.Health == Healthy || node.Health == Ignored ||
			g.Instance.State == v1alpha1.SummaryDeleting && node.State != v1alpha1.StateDeleting {
			continue
		}
		awaited := g.awaitedBy(node)
		switch {
		case awaited == nil:
			causes = append(causes, node)
		case awaited.Health == Healthy && !slices.ContainsFunc(causes, func(known Node) bool { return known.ID == awaited.ID }):
			causes = append(causes, *awaited.lacking(node.diagnosis().reason, node.Message))
		}
	}
	slices.SortStableFunc(causes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(g.rank(a), g.rank(b)), cmp.Compare(len(g.waitingFor(b)), len(g.waitingFor(a))))
	})
	return causes
}

// awaitedBy is another node that a node waits for, nil if there is none. Of several of one resource, it is one that isn't ready.
func (g *Graph) awaitedBy(node Node) *Node {
	var awaited *Node
	resource, _ := reading(node.WaitingFor)
	for i, other := range g.Nodes {
		if other.ResourceID == resource && resource != node.ResourceID && other.State != v1alpha1.StateOrphaned && (awaited == nil || awaited.Health == Healthy) {
			awaited = &g.Nodes[i]
		}
	}
	return awaited
}

// waitingFor are the resources that wait for a node.
func (g *Graph) waitingFor(node Node) []string {
	var waiting []string
	for _, other := range g.Nodes {
		if awaited, _ := reading(other.WaitingFor); awaited == node.ResourceID && other.ResourceID != awaited && !slices.Contains(waiting, other.ResourceID) {
			waiting = append(waiting, other.ResourceID)
		}
	}
	return waiting
}

// rank orders causes: what makes others fail, then failures, then what the reader alone can resolve, then what somebody else is expected to do.
func (g *Graph) rank(n Node) int {
	switch reason := n.diagnosis().reason; {
	case n.blamesPipeline(), g.isEnding() && n.waitsForStep(), reason == v1alpha1.ReasonDataBeingDeleted:
		return -1
	case n.Health == Unhealthy:
		return 0
	case reason == v1alpha1.ReasonClaimNotAccepted, n.details.BlamesPod():
		return 1
	case reasons.Of(reason).Class == reasons.Passing, g.isByproduct(n):
		return 3
	default:
		return 2
	}
}

// isByproduct says whether an object on the provider's side is only read, and is found by way of another one. Such is the Secret that an
// operator makes once its own object works.
func (g *Graph) isByproduct(n Node) bool {
	return n.External && n.Plane != v1alpha1.TargetConsumer && slices.ContainsFunc(g.Edges, func(edge Edge) bool { return edge.To == n.ID })
}

// describe names the object as krop's messages do.
func (n Node) describe() string {
	return engine.Describe(v1alpha1.ComposedResource{
		ID: n.ResourceID, Target: n.Plane, APIVersion: n.APIVersion, Kind: n.Kind, Resource: n.Resource, Namespace: n.Namespace, Name: n.Name,
	})
}

// sentence is the node's message with the object that it is about.
func (n Node) sentence() string {
	object := n.describe()
	switch {
	case n.Collection != nil && n.Message != "":
		return n.Message
	case n.State == v1alpha1.StateDeleting && n.Graph != nil:
		return object + " " + cmp.Or(n.Message, engine.BeingDeleted)
	case n.Message == "" || n.Graph != nil && n.Graph.Instance.Ready != metav1.ConditionTrue:
		return object + " is not ready"
	case n.diagnosis().reason == v1alpha1.ReasonClaimNotAccepted: // the advice says how
		denied, _, _ := strings.Cut(n.Message, ": "+engine.AcceptClaim)
		return denied + ", since the permission claim is not accepted"
	case n.State == v1alpha1.StateDeleting:
		return object + " " + n.Message
	case n.State == v1alpha1.StateFailed:
		return object + ": " + n.Message
	default:
		return n.Message
	}
}

// Write writes the explanation for people.
func (e *Explanation) Write(w io.Writer) error {
	var b strings.Builder
	name := e.Instance.reference()
	switch {
	case len(e.Path) == 0:
		fmt.Fprintf(&b, "%s is ready.\n", name)
	case e.Instance.Orphaned:
		fmt.Fprintf(&b, "%s is orphaned.\n\n", name)
	case e.Instance.Paused && e.Instance.isDeleted:
		fmt.Fprintf(&b, "%s is paused, and will be deleted when the pause ends.\n\n", name)
	case e.Instance.Paused:
		fmt.Fprintf(&b, "%s is paused.\n\n", name)
	case e.Instance.Ready == metav1.ConditionTrue && e.Instance.isBlueprint():
		fmt.Fprintf(&b, "%s is ready, but:\n\n", name)
	case e.Instance.Ready == metav1.ConditionTrue:
		fmt.Fprintf(&b, "%s is ready, and keeps an earlier revision of its blueprint.\n\n", name)
	case e.Instance.State == v1alpha1.SummaryDeleting:
		fmt.Fprintf(&b, "%s is being deleted.\n\n", name)
	default:
		fmt.Fprintf(&b, "%s is not ready.\n\n", name)
	}
	for i, step := range e.Path {
		indent := "  "
		if i > 0 && step.ResourceID != "" {
			indent += strings.Repeat("   ", i-1) + "└─ "
		}
		if step.ResourceID != "" {
			indent += step.ResourceID + ": "
		}
		b.WriteString(indent + step.Message + "\n")
	}
	if len(e.Waiting) > 0 {
		fmt.Fprintf(&b, "  Waiting for it: %s\n", strings.Join(e.Waiting, ", "))
	}
	if len(e.Others) > 0 {
		fmt.Fprintf(&b, "  Not ready for other reasons: %s\n", strings.Join(e.Others, ", "))
	}
	if len(e.Missing) > 0 {
		fmt.Fprintf(&b, "  Missing until the pipeline works again: %s\n", strings.Join(e.Missing, ", "))
	}
	for _, note := range e.Notes {
		fmt.Fprintf(&b, "  %s: %s\n", note.ResourceID, note.Message)
	}
	if e.Advice != nil {
		fmt.Fprintf(&b, "\n%s\n", e.Advice.Text)
		if e.Advice.Command != "" {
			fmt.Fprintf(&b, "\n  %s\n", e.Advice.Command)
		}
	}
	if e.Instance.ForeignFields != "" {
		fmt.Fprintf(&b, "\nIt has the condition ForeignFields:\n\n  %s\n", e.Instance.ForeignFields)
	}
	b.WriteString(e.Instance.notices)
	if e.Instance.Throttled != "" {
		fmt.Fprintf(&b, "\nIt has the condition Responsive=False, so its status and its children may be late:\n\n  %s\n", e.Instance.Throttled)
	}
	if len(e.Orphans) > 0 {
		until := "until you delete the instance, or the provider runs krop orphans delete"
		if e.Instance.hasLastSteps {
			until = "until the provider runs krop orphans delete, even if you delete the instance"
		}
		fmt.Fprintf(&b, "\nIt no longer needs these children. Their data is kept %s:\n\n  %s\n", until, strings.Join(e.Orphans, "\n  "))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// reference names the instance as kubectl does.
func (i Instance) reference() string {
	if i.isBlueprint() {
		return "rgd/" + i.Name
	}
	return strings.ToLower(i.Kind) + "/" + i.Name
}

// diagnosis is why a node is in its state.
type diagnosis struct {
	reason string
	v1alpha1.RowDetails
}

func (n Node) diagnosis() diagnosis {
	if n.details == nil {
		return diagnosis{reason: n.Reason}
	}
	return diagnosis{n.Reason, *n.details}
}
