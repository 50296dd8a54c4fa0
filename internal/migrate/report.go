package migrate

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"go.opendefense.cloud/krop/pkg/kcp"
)

// findings are what the survey has to tell.
type findings struct {
	// blockers have to be removed, and changes accepted.
	blockers, changes, notes lines
	// replacesKind says that the workspace still has krop-controller's blueprint kind.
	replacesKind bool
}

type lines []string

func (l *lines) add(format string, args ...any) { *l = append(*l, "- "+fmt.Sprintf(format, args...)) }

func (l *lines) addOnce(text string) {
	if !slices.Contains(*l, "- "+text) {
		l.add("%s", text)
	}
}

func (l *lines) addCommand(command string) { *l = append(*l, "    "+command) }

func (m *runner) say(format string, args ...any) {
	_, _ = fmt.Fprintln(m.Out, oneLine(fmt.Sprintf(format, args...)))
}

// oneLine keeps consumers' names and values from forging a line, which the reader might take for a command to run.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

func qualified(namespace, name string) string { return strings.TrimPrefix(namespace+"/"+name, "/") }

func (m *runner) showPlan(plan lines) {
	m.section("Plan for workspace "+m.cluster.String(), plan)
	m.section("Notes", m.notes)
	m.section("Changes that need --accept-changes", m.changes)
	m.section("To do first", m.blockers)
}

func (m *migration) planned() (plan lines) {
	plan.add("Save what is changed to %s.", m.File)
	if definition := m.saved.Definition; m.replacesKind {
		plan.add("Delete the %s %s with its blueprints, and prepare the workspace for krop.", definition.GetKind(), definition.GetName())
		if definition.GetKind() == "CustomResourceDefinition" {
			plan.add("Stop if kcp keeps its name reserved. kcp's administrator then has to run this in the workspace:")
			plan.addCommand(kcp.UnlockCommand)
		}
	}
	for _, object := range m.saved.Unpublished {
		plan.add("Keep blueprint %s only in the file: it was never published.", object.GetName())
	}
	for _, a := range m.saved.APIs {
		if a.Moved {
			continue
		}
		plan.add("Move blueprint %s and the APIExport %s.", a.Blueprint.GetName(), a.Export.GetName())
		for _, i := range a.pending() {
			plan = append(plan, fmt.Sprintf("    create %s again", i))
			for _, c := range i.Children {
				plan = append(plan, fmt.Sprintf("      keep %s", c))
			}
		}
	}
	return plan
}

func (m *runner) section(title string, content lines) {
	if len(content) == 0 {
		return
	}
	m.say("%s:", title)
	for _, line := range content {
		m.say("%s", line)
	}
	m.say("")
}
