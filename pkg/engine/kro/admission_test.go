package kro

import (
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// stores has data that depends on a resource which another one switches on.
const stores = `
kind: ResourceGraphDefinition
metadata: {name: stores}
spec:
  schema: {kind: Store, apiVersion: v1, group: example.org, spec: {name: 'string | validation="size(self) > 1"'}}
  resources:
  - {id: flags, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: f}, data: {mode: up}}}
  - {id: base, includeWhen: ["${flags.data.mode == 'up'}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {k: none}}}
  - {id: backup, includeWhen: ["${false}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: c}}}
  - {id: other, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: o}}}
  - {id: volume, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.name}"}, data: {k: "${base.data.k}"}}}
  - {id: alone, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {k: fixed}}}
`

func editedStores(t *testing.T, replace ...string) *v1alpha1.ResourceGraphDefinition {
	t.Helper()
	return blueprintFromYAML(t, []byte(strings.NewReplacer(replace...).Replace(stores)))
}

func TestRisksFollowTheDependenciesOfBothEditions(t *testing.T) {
	edition := func(replace ...string) engine.Edition {
		blueprint := editedStores(t, replace...)
		program, errs := Compile(blueprint, testExport, kindsForTest(t), Limits{})
		if len(errs) > 0 {
			t.Fatal(errs.ToAggregate())
		}
		return engine.Edition{Program: program, Resources: blueprint.Spec.Resources}
	}
	for name, test := range map[string]struct {
		replace       []string
		volume, alone engine.Risk
	}{
		"no change":                         {},
		"it reads a new excluded resource":  {replace: []string{"backup", "added", "fixed", `"${added.metadata.name}"`}, alone: engine.RiskExcluded},
		"it reads an old excluded resource": {replace: []string{"fixed", `"${backup.metadata.name}"`}, alone: engine.RiskExcluded},
		"its dependency does":               {replace: []string{"none", `"${backup.metadata.name}"`}, volume: engine.RiskExcluded},
		"what a condition reads changes":    {replace: []string{"mode: up", "mode: down"}, volume: engine.RiskExcluded},
		"it reads what is always there":     {replace: []string{"fixed", `"${other.metadata.name}"`}},
		"its name reads a converted spec":   {replace: []string{"v1, group", "v2, group"}, volume: engine.RiskReplaced},
		"it is renamed":                     {replace: []string{"id: alone", "id: single"}, alone: engine.RiskReplaced},
		"it is renamed with previousId":     {replace: []string{"id: alone", "id: single, previousId: alone"}},
		"it only gets a previousId":         {replace: []string{"id: alone", "id: alone, previousId: single"}, alone: engine.RiskReplaced},
	} {
		if got := engine.Risks(edition(), edition(test.replace...)); got["volume"] != test.volume || got["alone"] != test.alone {
			t.Errorf("%s: %v, want %v for volume and %v for alone", name, got, test.volume, test.alone)
		}
	}
}

func TestPreviousIDsAreValidated(t *testing.T) {
	for name, replace := range map[string][]string{
		"its own id":        {"id: alone", "id: alone, previousId: alone"},
		"another resource":  {"id: flags", "id: flags, previousId: alone"},
		"twice":             {"id: alone", "id: alone, previousId: old", "id: base", "id: base, previousId: old"},
		"no id":             {"id: alone", "id: alone, previousId: Not-One"},
		"of an externalRef": {"id: other", "id: other, previousId: old"},
	} {
		if _, errs := Compile(editedStores(t, replace...), testExport, kindsForTest(t), Limits{}); len(errs) != 1 || !strings.HasSuffix(errs[0].Field, ".previousId") {
			t.Errorf("%s: %v, want one error at previousId", name, errs)
		}
	}
}

func TestWhatWasAdmittedIsNotCheckedAgain(t *testing.T) {
	lowest := Limits{}
	for _, bound := range budget.All() {
		lowest[bound] = 1
	}
	for name, test := range map[string]struct {
		limits  Limits
		replace []string
		passes  []Stage
	}{
		"lower limits":     {lowest, nil, []Stage{Admitted, Revision}},
		"a reserved label": {nil, []string{"{name: f}", "{name: f, labels: {kro.run/x: z}}"}, []Stage{Admitted, Revision}},
		"an empty column":  {nil, []string{"kind: Store", "kind: Store, additionalPrinterColumns: [{name: X, type: string, jsonPath: .spec.x}]"}, []Stage{Revision}},
		"no expression":    {nil, []string{"${false}", "${(}"}, nil},
	} {
		for _, stage := range []Stage{Submitted, Admitted, Revision} {
			if _, errs := stage.Compile(editedStores(t, test.replace...), testExport, kindsForTest(t), test.limits); (len(errs) == 0) != slices.Contains(test.passes, stage) {
				t.Errorf("%s, at stage %d: %v", name, stage, errs)
			}
		}
	}
}
