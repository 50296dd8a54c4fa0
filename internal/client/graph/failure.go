package graph

import (
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// variables finds the names in an expression that are no fields of something else.
var variables = regexp.MustCompile(`(?:^|[^\w.?'"])([a-zA-Z]\w*)`)

// source is an object from which a failed node takes values.
type source struct {
	Node
	paths string
}

// adviseFailure says where the value comes from because of which a node has failed. owner is the instance, or a nested one.
func adviseFailure(instance Instance, owner *Graph, node Node) *Advice {
	sources, fields := owner.sourcesOf(node), fieldsRead(instance, owner.Instance, node)
	expression := node.diagnosis().Expression
	if expression != "" {
		// An expression that names nothing reads a variable of forEach, which can come from any source.
		if named := namedIn(expression, append(sources, source{Node: node})); len(named) > 0 || fields != "" {
			sources = named
		}
	}
	switch {
	case fields != "" && len(sources) > 0:
		return &Advice{Text: "The expression also reads " + listed(sources) + ". If that is right, correct " + fields + ":", Command: instance.edit()}
	case fields != "":
		return &Advice{Text: "Correct " + fields + ":", Command: instance.edit()}
	case expression != "":
		return adviseSources(sources)
	case len(sources) > 0 && node.Reason != v1alpha1.ReasonNameTaken: // a name is rarely read from another child
		return &Advice{Text: "The rejected value comes from the instance, or from " + listed(sources) + ". To correct the instance:", Command: instance.edit()}
	default:
		return &Advice{Text: "If the instance is the cause, correct it:", Command: instance.edit()}
	}
}

// adviseSources is for an expression that reads nothing of the instance.
func adviseSources(sources []source) *Advice {
	if len(sources) == 0 {
		return &Advice{Text: expressionFails}
	}
	reads := "The expression reads " + listed(sources) + ". "
	own := slices.IndexFunc(sources, func(s source) bool { return s.Plane == v1alpha1.TargetConsumer })
	switch {
	case own < 0:
		return &Advice{Text: reads + "Only the provider can correct that. Send them this message."}
	case sources[own].External:
		return sources[own].inspect(reads+"Correct that object:", "edit", "")
	default: // krop may revert an edit of a child
		return sources[own].inspect(reads+"Look at the value. If you have not set it, tell the provider:", "get", " -o yaml")
	}
}

// fieldsRead names the fields of its owner that a node's failed expression reads; empty if there are none.
func fieldsRead(instance, owner Instance, node Node) string {
	fields := strings.Join(node.diagnosis().Fields, ", ")
	switch {
	case fields == "":
		return ""
	case owner != instance:
		return "what the instance passes to " + fields + " of " + owner.reference()
	default:
		return fields
	}
}

// sourcesOf has one source for each resource that a node reads.
func (g *Graph) sourcesOf(node Node) (sources []source) {
	for _, from := range g.Nodes {
		edge := slices.IndexFunc(g.Edges, func(e Edge) bool { return e.From == from.ID && e.To == node.ID })
		if edge < 0 || from.Health == Ignored {
			continue
		}
		if known := slices.IndexFunc(sources, func(s source) bool { return s.ResourceID == from.ResourceID }); known >= 0 {
			sources[known].Name = "" // any of its objects may have the value
			continue
		}
		sources = append(sources, source{from, g.Edges[edge].Label})
	}
	return sources
}

// namedIn returns the sources that an expression names, with the paths that it has.
func namedIn(expression string, sources []source) (named []source) {
	names := variables.FindAllStringSubmatch(expression, -1)
	for _, s := range sources {
		if slices.ContainsFunc(names, func(name []string) bool { return name[1] == s.ResourceID }) {
			paths := slices.DeleteFunc(strings.Split(s.paths, ", "), func(path string) bool { return !strings.Contains(expression, s.ResourceID+"."+path) })
			named = append(named, source{s.Node, strings.Join(paths, ", ")})
		}
	}
	return named
}

func listed(sources []source) string {
	texts := make([]string, len(sources))
	for i, s := range sources {
		if texts[i] = s.describe(); s.paths != "" {
			texts[i] = s.paths + " of " + texts[i]
		}
	}
	return strings.Join(texts, " and ")
}
