package graph

import (
	"fmt"
	"io"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// planes in the order in which diagrams show them, from the consumer to the host.
var planes = []v1alpha1.Target{v1alpha1.TargetConsumer, v1alpha1.TargetProvider, v1alpha1.TargetHost}

// Label is what a node is called in a diagram: its resource, and the object below.
func (n Node) Label() []string {
	lines := []string{n.title()}
	if object := n.Object(); object != "" {
		lines = append(lines, object)
	}
	return lines
}

// Object names the object as kubectl does, such as configmap/web. Without a name, it is only the kind; of a folded node, how many
// there are.
func (n Node) Object() string {
	kind := strings.ToLower(n.Kind)
	switch {
	case n.Collection != nil && n.Collection.Total == 1:
		return "1 " + kind
	case n.Collection != nil:
		return fmt.Sprintf("%d %s", n.Collection.Total, n.Resource)
	case n.Name != "":
		return kind + "/" + n.Name
	default:
		return kind
	}
}

// fills are the colours of a node in diagrams, readable with black text.
var fills = map[Health]string{
	Healthy: "#c8e6c9", Progressing: "#fff3c4", Unhealthy: "#ffcdd2", Ignored: "#eceff1",
	"": "#ffffff", // a resource of a blueprint
}

// isDashed says whether a node is no child: excluded, or only read.
func (n Node) isDashed() bool { return n.External || n.Health == Ignored }

// WriteMermaid writes the graph in the language of Mermaid, which Markdown of GitHub and GitLab shows as a picture.
func (g *Graph) WriteMermaid(w io.Writer) error {
	var b strings.Builder
	b.WriteString("flowchart LR\n")
	names := map[string]string{}
	for _, plane := range planes {
		var lines []string
		for i, node := range g.Nodes {
			if node.Plane != plane {
				continue
			}
			name := fmt.Sprintf("n%d", i)
			names[node.ID] = name
			label := node.Label()
			for i := range label {
				label[i] = mermaidText(label[i])
			}
			lines = append(lines, fmt.Sprintf("%s[\"%s\"]%s", name, strings.Join(label, "<br>"), node.class()))
		}
		writeLane(&b, plane, lines, "  subgraph %s\n", "  end\n")
	}
	for _, edge := range g.Edges {
		if edge.Label == "" {
			fmt.Fprintf(&b, "  %s --> %s\n", names[edge.From], names[edge.To])
			continue
		}
		fmt.Fprintf(&b, "  %s -->|\"%s\"| %s\n", names[edge.From], mermaidText(edge.Label), names[edge.To])
	}
	for _, health := range []Health{Healthy, Progressing, Unhealthy, Ignored} {
		fmt.Fprintf(&b, "  classDef %s fill:%s,stroke:#607d8b,color:#000\n", health, fills[health])
	}
	b.WriteString("  classDef read fill:#fff,stroke:#607d8b,color:#000,stroke-dasharray:4\n")
	_, err := io.WriteString(w, b.String())
	return err
}

func (n Node) class() string {
	switch {
	case n.External:
		return ":::read"
	case n.Health == "":
		return ""
	default:
		return ":::" + string(n.Health)
	}
}

// writeLane writes the nodes of a plane into a box, if there are any.
func writeLane(b *strings.Builder, plane v1alpha1.Target, lines []string, begin, end string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, begin, plane)
	for _, line := range lines {
		b.WriteString("    " + line + "\n")
	}
	b.WriteString(end)
}

var mermaidEntities = strings.NewReplacer("#", "#35;", `"`, "#quot;", "<", "#lt;", ">", "#gt;", "`", "#96;", "\n", " ", "\r", " ")

// mermaidText escapes what would end a text or its line, or would be HTML or Markdown.
func mermaidText(text string) string { return mermaidEntities.Replace(text) }

// WriteDOT writes the graph in the language of Graphviz.
func (g *Graph) WriteDOT(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "digraph %q {\n  rankdir=LR\n  node [shape=box, style=\"rounded,filled\", fontname=\"sans-serif\"]\n  edge [fontname=\"sans-serif\", fontsize=10]\n", g.Instance.Name)
	for _, plane := range planes {
		var lines []string
		for _, node := range g.Nodes {
			if node.Plane != plane {
				continue
			}
			style := ""
			if node.isDashed() {
				style = `, style="rounded,filled,dashed"`
			}
			lines = append(lines, fmt.Sprintf("%q [label=%q, fillcolor=%q%s]", node.ID, strings.Join(node.Label(), "\n"), fills[node.Health], style))
		}
		writeLane(&b, plane, lines, "  subgraph cluster_%[1]s {\n    label=%[1]q\n", "  }\n")
	}
	for _, edge := range g.Edges {
		fmt.Fprintf(&b, "  %q -> %q [label=%q]\n", edge.From, edge.To, edge.Label)
	}
	b.WriteString("}\n")
	_, err := io.WriteString(w, b.String())
	return err
}
