package reference

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

const knownKindsIntroduction = `# Known kinds

This page lists what krop knows about other projects' kinds.

Kinds with or without [data](../deletion.md#what-counts-as-data) need no holdsData. If you write one, it decides. A finalizer also shows data in a kind that is listed without.

Kinds with a table of rules need no [readyWhen](../kinds/resourcegraphdefinition.md#readywhen). If you write one, it replaces the rules for ready and failed.

The rules add to the [general ones](../kinds/resourcegraphdefinition.md#readiness). They apply to all revisions of a blueprint, and delay no dependents. An expression that needs a missing field is false.

Kinds with a table of names need no [unique](../providers/keep-consumers-apart.md#reserve-a-name). If you write one, it replaces the fields, and the scope stays.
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
		if row.Refusal != nil {
			fmt.Fprintf(&page, "\nThe operator [refuses the spec](rollouts.md#a-refused-spec) of an object with one of the conditions %s, unless the reason is %s.\n",
				Code(row.Refusal.Conditions...), Code(row.Refusal.PausedReason))
		}
		if row.Unique != nil {
			page.WriteString(namesTable(row.Unique.Names) + scopeTable(row.Unique.Scope))
		}
		if row.Release != nil {
			page.WriteString(releaseTable(*row.Release))
		}
	}
	Check(t, "known-kinds.md", page.String())
}

func releaseTable(release knownkinds.Release) string {
	text := "\nObjects of this kind are [releases](../providers/offer-a-helm-chart.md#what-krop-sees-of-a-release).\n" + Table("what", "taken from") +
		Row("its objects", "the labels "+Code(release.NameLabel, release.NamespaceLabel)) +
		Row("its namespace, if krop may not look in all", Code(release.Target.String())+", or else its own") +
		Row("it is not checked", Code(release.ElsewhereWhen.Source))
	for _, part := range release.Parts {
		taken := Code(part.Value.Source)
		if part.HarmlessWhen.Source != "" {
			taken += ", unless " + Code(part.HarmlessWhen.Source)
		}
		text += Row("the "+part.Of+", whose change uninstalls it", taken)
	}
	if source := release.Source; source != nil {
		text += Row("another chart in a "+strings.Join(source.Kinds, " or ")+" of the blueprint uninstalls it", Code(source.When.Source))
	}
	return text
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

func namesTable(names []knownkinds.Name) string {
	if len(names) == 0 {
		return "\nOnly the names that you list in `unique` are reserved.\n"
	}
	table := Table("kinds", "reserved name", "notes")
	for _, name := range names {
		kinds := "all"
		if len(name.Kinds) > 0 {
			kinds = Code(name.Kinds...)
		}
		if len(name.ExceptKinds) > 0 {
			kinds += " except " + Code(name.ExceptKinds...)
		}
		var notes []string
		note := func(applies bool, text string) {
			if applies {
				notes = append(notes, text)
			}
		}
		note(name.OfData, "names data")
		named, _, _ := strings.Cut(name.Of, ".") // without the group of a kind
		note(len(name.AlsoIn) > 0, "the same "+named+" in other kinds counts")
		note(name.OnlyBeside != "", "only with "+Code(name.OnlyBeside))
		note(name.PrefixBeside != "", "a wildcard with "+Code(name.PrefixBeside))
		note(name.Wildcards, "a wildcard takes all names that it matches")
		note(name.IgnoresCase, "case is ignored")
		note(name.EvenConstant, "constants are reserved too")
		note(len(name.Across) > 0, "in any "+strings.Join(name.Across, " and "))
		table += Row(kinds, strings.Join(codePaths(name.Fields), ", or else "), strings.Join(notes, "; "))
	}
	return table
}

func codePaths(paths []knownkinds.Path) (texts []string) {
	for _, path := range paths {
		texts = append(texts, Code(path.String()))
	}
	return texts
}

func scopeTable(scope knownkinds.Scope) (text string) {
	for _, key := range slices.Sorted(maps.Keys(scope.Within)) {
		place := scope.Within[key]
		from := codePaths(place.Value)
		if place.Reference != nil {
			from = append(from, Code(place.Reference.String())+" with its namespace")
		}
		if place.Default != "" {
			from = append(from, Code(place.Default))
		}
		text += Row(key, strings.Join(from, ", or else "))
	}
	if scope.Managed {
		text += Row("provider config", Code("spec.providerConfigRef"))
	}
	if len(scope.Parents) > 0 {
		text += Row("parent", Code(scope.Parents...)+" in "+Code("spec.forProvider"))
	}
	if text != "" {
		text = Table("names are unique within one", "taken from") + text
	}
	if when := scope.ObservedWhen.Source; when != "" {
		text += "\nAn object reserves nothing if " + Code(when) + ".\n"
	}
	if when := scope.KeptWhen.Source; when != "" {
		text += "\nThe name stays reserved after the object is deleted if " + Code(when) + ".\n"
	}
	if when := scope.DeletedWhen.Source; when != "" && when != "true" {
		text += "A name of data is only free then if " + Code(when) + ".\n"
	}
	if by := scope.KeptBy; by != nil {
		text += "To keep data that another object names too, krop sets " + Code(by.Field.String()) + " to " + Code(by.Value) + ".\n"
	}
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
