package check

import (
	"strings"
	"testing"
)

func TestReportCountsDifferences(t *testing.T) {
	for want, differences := range map[string][]Difference{
		"0 differences. Checked: blueprints 2,": nil,
		"1 difference. Checked: blueprints 2,":  {{Problem: Stale}},
	} {
		report := &Report{Differences: differences, Checked: Counts{Blueprints: 2}}
		if text := report.String(); !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}
