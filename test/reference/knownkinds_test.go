package reference

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/api/knownkinds"
)

const knownKindsIntroduction = `# Known kinds

This page lists what krop knows about other projects' kinds.

Kinds with or without [data](../deletion.md#what-counts-as-data) need no holdsData. If you write one, it decides. A finalizer also shows data in a kind that is listed without.

Kinds with a table of rules need no [readyWhen](../kinds/resourcegraphdefinition.md#readywhen). If you write one, it replaces the rules for ready and failed.

The rules add to the [general ones](../kinds/resourcegraphdefinition.md#readiness). They apply to all revisions of a blueprint, and delay no dependents. An expression that needs a missing field is false.
`

func TestReferenceOfKnownKinds(t *testing.T) {
	var page strings.Builder
	page.WriteString(knownKindsIntroduction)
	for _, row := range knownkinds.All() {
		fmt.Fprintf(&page, "\n## %s\n\n%s ([source](%s)).\n", row.Name, kindsOfRow(row), row.Source)
		page.WriteString(dataSentences(row.Data))
		if row.Readiness != nil {
			page.WriteString(readinessTable(*row.Readiness))
		}
	}
	Check(t, "known-kinds.md", page.String())
}

func dataSentences(data knownkinds.Data) (text string) {
	add := func(what string, kinds []string) {
		if len(kinds) > 0 {
			text += "\n" + what + ": " + strings.Replace(strings.Join(kinds, ", "), "*", "all", 1) + ".\n"
		}
	}
	add("With data", data.Held)
	add("Without data", data.None)
	add("Kept with the managed resources on the old host after a move", data.NeededByManaged)
	return text
}

func kindsOfRow(row knownkinds.Row) string {
	if row.Category != "" {
		return "All kinds with conditions in the category " + Code(row.Category)
	}
	text := "All kinds"
	if len(row.Kinds) > 0 {
		text = strings.ReplaceAll(strings.Join(row.Kinds, ", "), "*", `\*`)
	}
	text += " in " + Code(row.Group)
	if len(row.ExceptGroups) > 0 {
		text += ", except in " + Code(row.ExceptGroups...)
	}
	if len(row.Versions) > 0 {
		text += ", with the versions " + Code(row.Versions...)
	}
	return text
}

func readinessTable(rules knownkinds.Readiness) string {
	var ready []string
	for _, name := range rules.Conditions {
		ready = append(ready, "it has "+Code(name+"=True"))
	}
	if rules.ConditionsIn != "" {
		ready[len(ready)-1] += " in all " + Code("status."+rules.ConditionsIn)
	}
	for _, trouble := range rules.Troubles {
		ready = append(ready, "no "+Code(trouble))
	}
	for _, check := range rules.Checks {
		ready = append(ready, Code(check.Rule.Source))
	}
	if len(ready) == 0 {
		ready = []string{"it exists"}
	}
	table := Table("the object", "if") + Row("is ready", strings.Join(ready, ", and "))
	for _, line := range [][2]string{
		{"has failed", rules.FailedWhen.Source},
		{"may have an outdated status", rules.SuspendedWhen.Source},
		{"is exempt from these rules, and may have an outdated status", rules.SkippedWhen.Source},
	} {
		if line[1] != "" {
			table += Row(line[0], Code(line[1]))
		}
	}
	return table
}
