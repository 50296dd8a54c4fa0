package cli

import (
	"fmt"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// planText is what krop plan shows to people.
type planText struct {
	strings.Builder
	coloured, all bool
}

// maxAlike is how many children of one resource are shown to which the same would happen.
const maxAlike = 5

// action is how an action is shown. The colours are the codes of terminals.
type action struct{ sign, verb, colour string }

const (
	green, yellow, red, grey = "32", "33", "31", "90"
)

var shownAs = map[v1alpha1.ChangeAction]action{
	v1alpha1.ActionCreate:  {"+", "create", green},
	v1alpha1.ActionAdopt:   {"+", "adopt", green},
	v1alpha1.ActionUpdate:  {"~", "change", yellow},
	v1alpha1.ActionReplace: {"±", "replace", red},
	v1alpha1.ActionDelete:  {"-", "delete", red},
	v1alpha1.ActionRelease: {"-", "release", grey},
	v1alpha1.ActionWait:    {"…", "wait", grey},
}

func (t *planText) add(p *planned) {
	name := strings.ToLower(p.Kind) + "/" + p.Name
	switch {
	case !p.isDifferent() && (p.Changes == nil || len(p.Children) == 0):
		fmt.Fprintf(t, "%s: no changes\n", name)
		return
	case p.Action == v1alpha1.ActionCreate:
		fmt.Fprintf(t, "%s would be created\n", name)
	case len(p.Fields) > 0 || p.Package != nil:
		fmt.Fprintf(t, "%s would be changed\n", name)
	default:
		fmt.Fprintf(t, "%s stays as it is\n", name)
	}
	t.fields("  ", p.Fields, 0)
	if p.Package != nil {
		t.packages(p.Package)
		return
	}
	if p.Blueprint != nil {
		t.blueprint(p.Blueprint)
		t.asksFor(p.AllowDataLoss)
		return
	}
	if p.Host != "" {
		fmt.Fprintf(t, "  on %s\n", engine.DescribeHost(p.Host))
	}
	own, anyway := apart(p.Children)
	t.children(own)
	if len(anyway) > 0 {
		t.WriteString("\nkrop does this anyway, also without your change:\n")
		t.children(anyway)
	}
	fmt.Fprintf(t, "\n%s\n", summaryOf(p.Changes))
	t.asksFor(p.AllowDataLoss)
}

// asksFor shows the consent without which the write is rejected, if there is one.
func (t *planText) asksFor(value string) {
	if value != "" {
		fmt.Fprintf(t, "%s\n", t.paint(red, fmt.Sprintf("krop rejects this change without the annotation %s: %q", v1alpha1.AnnotationAllowDataLoss, value)))
	}
}

// apart tells what the user's change does from what krop does anyway.
func apart(children []v1alpha1.ChildChange) (own, anyway []v1alpha1.ChildChange) {
	for _, child := range children {
		if child.Anyway {
			anyway = append(anyway, child)
		} else {
			own = append(own, child)
		}
	}
	return own, anyway
}

func (t *planText) children(children []v1alpha1.ChildChange) {
	if len(children) > 0 {
		t.WriteString("\n")
	}
	width := 0
	for _, child := range children {
		width = max(width, len(child.ID))
	}
	type group struct {
		id     string
		action v1alpha1.ChangeAction
	}
	sizes, shown := map[group]int{}, map[group]int{}
	for _, child := range children {
		sizes[group{child.ID, child.Action}]++
	}
	for _, child := range children {
		of := group{child.ID, child.Action}
		shown[of]++
		switch left := sizes[of] - maxAlike; {
		case t.all || left <= 1 || shown[of] <= maxAlike:
			t.child(child, width)
		case shown[of] == maxAlike+1:
			t.line(child.Action, fmt.Sprintf("%-*s   and %d more; --all shows them", width, child.ID, left))
		}
	}
}

func (t *planText) child(child v1alpha1.ChildChange, width int) {
	object := strings.ToLower(child.Kind)
	if child.Name != "" {
		object += "/" + child.Name
	}
	text := fmt.Sprintf("%-*s   %s", width, child.ID, object)
	if child.Target != v1alpha1.TargetConsumer {
		text += " " + places[child.Target]
	}
	switch {
	case child.WaitingFor != "":
		text += ": waits for " + child.WaitingFor
	case child.Message != "":
		text += ": " + child.Message
	}
	t.line(child.Action, text)
	t.fields("      ", child.Fields, child.MoreFields)
}

// line begins with what would happen, in colour.
func (t *planText) line(of v1alpha1.ChangeAction, text string) {
	as := shownAs[of]
	fmt.Fprintf(t, "  %s   %s\n", t.paint(as.colour, fmt.Sprintf("%s %-7s", as.sign, as.verb)), text)
}

func (t *planText) paint(colour, text string) string {
	if !t.coloured {
		return text
	}
	return "\x1b[" + colour + "m" + text + "\x1b[0m"
}

func (t *planText) fields(indent string, fields []v1alpha1.FieldChange, more int) {
	for _, field := range fields {
		colour, sign, value := yellow, "~", ""
		lines := t.changedLines(indent+"    ", field)
		switch before, after := valueText(field.Old), valueText(field.New); {
		case before == "":
			colour, sign, value = green, "+", after
		case after == "":
			colour, sign, value = red, "-", before
		case before == after: // hidden, or too long to be shown as a whole
			value = after
		case lines != "":
			value = "in these lines"
		default:
			value = before + " → " + after
		}
		if field.Anyway {
			value += " (anyway)"
		}
		fmt.Fprintf(t, "%s%s %s: %s\n%s", indent, t.paint(colour, sign), field.Path, value, lines)
	}
	if more > 0 {
		fmt.Fprintf(t, "%sand %s\n", indent, v1alpha1.Count(more, "more field"))
	}
}

// valueText is a value as JSON, so that "1" isn't taken for 1.
func valueText(value []byte) string {
	if text := string(value); text != `"`+v1alpha1.HiddenValue+`"` {
		return text
	}
	return v1alpha1.HiddenValue
}

func summaryOf(changes *v1alpha1.Changes) string {
	counts := map[v1alpha1.ChangeAction]int{}
	own, anyway := apart(changes.Children)
	for _, child := range own {
		counts[child.Action]++
	}
	parts := v1alpha1.DescribeActions(counts)
	if len(anyway) > 0 {
		parts = append(parts, fmt.Sprintf("%d changed anyway", len(anyway)))
	}
	if changes.Unchanged > 0 || len(parts) == 0 {
		parts = append(parts, fmt.Sprintf("%d unchanged", changes.Unchanged))
	}
	return "Children: " + strings.Join(parts, ", ")
}
