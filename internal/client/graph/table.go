package graph

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// Table shows graphs as trees, one line for each node.
type Table struct {
	// Now is what ages are counted to.
	Now time.Time
	// Wide shows messages as a whole.
	Wide bool
	// Coloured shows health by colour, for terminals.
	Coloured bool
	lines    []line
}

type line struct {
	cells  [columns]string
	health Health
}

const (
	columnTree = iota
	columnObject
	columnPlane
	columnState
	columnAge
	columnMessage
	columns
)

// gap is between columns, as kubectl has it.
const gap = "   "

// maxMessage is how much of a message fits beside the other columns. krop why has all of it.
const maxMessage = 60

var header = [columns]string{"NAME", "OBJECT", "PLANE", "STATE", "AGE", "MESSAGE"}

// Write writes a table with all graphs.
func (t *Table) Write(w io.Writer, graphs []*Graph) error {
	t.lines = []line{{cells: header}}
	for _, g := range graphs {
		t.add(line{cells: [columns]string{
			columnTree:  g.Instance.reference(),
			columnState: instanceState(g.Instance),
			columnAge:   t.age(g.Instance.CreatedAt),
		}, health: instanceHealth(g.Instance)})
		t.addPipeline(g)
		t.addNodes(g.Nodes, "")
	}
	_, err := io.WriteString(w, t.text())
	return err
}

func (t *Table) add(l line) { t.lines = append(t.lines, l) }

func (t *Table) addNodes(nodes []Node, indent string) {
	for i, node := range nodes {
		branch, below := branchOf(i == len(nodes)-1)
		t.add(line{cells: [columns]string{
			columnTree:    indent + branch + node.title(),
			columnObject:  objectText(node),
			columnPlane:   strings.TrimSpace(string(node.Plane) + " " + node.Host),
			columnState:   stateText(node),
			columnAge:     t.age(node.CreatedAt),
			columnMessage: t.message(node),
		}, health: node.Health})
		if node.Graph != nil {
			t.addNodes(node.Graph.Nodes, indent+below)
		}
		t.addWorkloads(node, indent+below)
	}
}

func (t *Table) addWorkloads(release Node, indent string) {
	workloads := ptr.Deref(release.Workloads, nil)
	for i, workload := range workloads {
		branch, _ := branchOf(i == len(workloads)-1)
		t.add(line{cells: [columns]string{
			columnTree:   indent + branch + "(installed)",
			columnObject: Node{Kind: workload.Kind, Name: workload.Name}.Object(),
			columnPlane:  strings.TrimSpace(string(release.Plane) + " " + release.Host),
			columnState:  string(workload.State),
		}, health: healthOf(workload.State)})
	}
}

// branchOf returns what begins the line of a node, and the lines below it.
func branchOf(isLast bool) (branch, below string) {
	if isLast {
		return "└─ ", "   "
	}
	return "├─ ", "│  "
}

// instanceState is krop's summary. A blueprint only has the condition Ready.
func instanceState(instance Instance) string {
	state := string(instance.State)
	if state == "" {
		state = "Ready=" + string(instance.Ready)
	}
	switch {
	case instance.Orphaned:
		return state + ", Orphaned"
	case instance.Paused:
		return state + ", Paused"
	default:
		return state
	}
}

func instanceHealth(instance Instance) Health {
	switch {
	case instance.Ready == metav1.ConditionTrue && !instance.Paused && !instance.Orphaned:
		return Healthy
	case instance.State == v1alpha1.SummaryError:
		return Unhealthy
	default:
		return Progressing
	}
}

func objectText(node Node) string {
	if node.External {
		return strings.TrimSpace(node.Object() + " (only read)")
	}
	return node.Object()
}

func stateText(node Node) string {
	if node.Collection != nil {
		return fmt.Sprintf("%d/%d Ready", node.Collection.Ready, node.Collection.Total)
	}
	if node.Missing {
		return string(node.State) + ", Missing"
	}
	return string(node.State)
}

func (t *Table) age(created *metav1.Time) string {
	if created == nil {
		return ""
	}
	return duration.HumanDuration(t.Now.Sub(created.Time))
}

// message is what a node waits for, in the blueprint's words, which are short; or else what is wrong with it.
func (t *Table) message(node Node) string {
	text := node.Message
	isNoteworthy := node.Reason == v1alpha1.ReasonKeptForWorkloads || engine.IsUnfitReason(node.Reason)
	if (node.Health == Healthy && !isNoteworthy) || (node.Health == Ignored && node.State != v1alpha1.StateOrphaned) {
		return ""
	}
	if !t.Wide {
		text = node.short()
	}
	text, _, _ = strings.Cut(text, "\n")
	if t.Wide {
		return text
	}
	return quote.Shorten(text, maxMessage)
}

func (n Node) short() string {
	why := n.diagnosis()
	said, own := strings.CutPrefix(n.Message, n.describe()+" ")
	switch {
	case n.External && missing.MatchString(n.WaitingFor):
		return "does not exist"
	case n.Graph == nil && why.BlamesPod():
		return why.Cause
	case n.Graph == nil && own: // the line names the object already
		return said
	case n.WaitingFor != "":
		return "waits for " + strings.TrimSuffix(strings.TrimSpace(missing.ReplaceAllString(n.WaitingFor, "")), " (no schema: check the spelling)")
	case why.Claim != "":
		return "needs the permission claim on " + why.Claim
	case n.Graph != nil: // its own children say it
		return ""
	default:
		return n.Message
	}
}

// text aligns the columns. Columns that no line uses are left out.
func (t *Table) text() string {
	var widths [columns]int
	for i, l := range t.lines {
		for column, cell := range l.cells {
			if i > 0 && cell != "" {
				widths[column] = max(widths[column], utf8.RuneCountInString(cell), len(header[column]))
			}
		}
	}
	var b strings.Builder
	for _, l := range t.lines {
		var row strings.Builder
		for column, cell := range l.cells {
			if widths[column] == 0 {
				continue
			}
			padding := strings.Repeat(" ", widths[column]-utf8.RuneCountInString(cell))
			if column == columnState && t.Coloured {
				cell = coloured(cell, l.health)
			}
			row.WriteString(cell + padding + gap)
		}
		b.WriteString(strings.TrimRight(row.String(), " ") + "\n")
	}
	return b.String()
}

// colours are the codes of terminals for green, yellow, red and grey.
var colours = map[Health]string{Healthy: "32", Progressing: "33", Unhealthy: "31", Ignored: "90"}

func coloured(text string, health Health) string {
	code, known := colours[health]
	if !known || text == "" {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}
