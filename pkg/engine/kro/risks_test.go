package kro

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/engine"
)

func TestANameIsOnlyAtRiskIfWhatItReadsMayChange(t *testing.T) {
	const (
		fields   = `spec: {tag: string | default=a, o: {a: string}, name:`
		otherTag = `spec: {tag: string | default=b, o: {a: string}, name:`
		keptB    = `kept: {fields: [{spec: {o: {b: string}}}]}, ` + fields
	)
	for name, test := range map[string]struct {
		name, from, to string
		want           engine.Risk
	}{
		"the name of a changed child":        {"${flags.metadata.name}-flags", "mode: up", "mode: down", engine.RiskNone},
		"the content of a changed child":     {"${flags.metadata.name}-${flags.data.mode}", "mode: up", "mode: down", engine.RiskReplaced},
		"the name of a renamed child":        {"${flags.metadata.name}", "{name: f}", "{name: g}", engine.RiskReplaced},
		"the name of another reference":      {"${other.metadata.name}", "{name: o}", "{name: p}", engine.RiskReplaced},
		"a name from another default":        {"${flags.metadata.name}", "spec: {name:", otherTag, engine.RiskReplaced},
		"a field with another default":       {"${schema.spec.tag}", "spec: {name:", otherTag, engine.RiskReplaced},
		"a field beside another default":     {"${schema.spec.name.lowerAscii()}", "spec: {name:", otherTag, engine.RiskNone},
		"a field beside a kept one":          {"${schema.spec.o.a}", "spec: {name:", keptB, engine.RiskNone},
		"an object that has a kept field":    {"${[schema.spec.o][0].a}", "spec: {name:", keptB, engine.RiskReplaced},
		"all of a spec with another default": {"${[schema.spec][0].tag}", "spec: {name:", otherTag, engine.RiskReplaced},
	} {
		t.Run(name, func(t *testing.T) {
			both := []string{"spec: {name:", fields, "{name: f}", `{name: "${schema.spec.tag}"}`, "${schema.metadata.name}", test.name}
			before, after := editionOfStores(t, both...), editionOfStores(t, append([]string{test.from, test.to}, both...)...)
			if got := engine.Risks(before, after)["alone"]; got != test.want {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}
