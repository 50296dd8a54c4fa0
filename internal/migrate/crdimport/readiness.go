package crdimport

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

var (
	// conditionColumn matches the column of a condition that says whether the object works.
	conditionColumn = regexp.MustCompile(`^\.?status\.conditions\[\?\(@\.type ?== ?['"](Ready|Available|Healthy)['"]\)\]\.(status|reason|message)$`)
	// phaseColumn matches the column of a field that may say so.
	phaseColumn = regexp.MustCompile(`^\.?status\.(ready|phase|state)$`)
	// goodPhases are the values of such a field with which an object works, or has done its work.
	goodPhases = []string{"active", "available", "bound", "complete", "completed", "healthy", "ready", "running", "succeeded"}
	endPhases  = []string{"complete", "completed", "succeeded"}
)

// readyWhen is what the columns of a kind without a row show of its readiness; nil if that is nothing certain. A wrong guess would
// keep all instances from being ready.
func (o *Offer) readyWhen() []string {
	if knownkinds.Find(o.operatorsKind(), o.crd.Spec.Names.Categories...) != nil {
		return nil
	}
	var conditions, fields []string
	for _, column := range o.version.AdditionalPrinterColumns {
		if match := conditionColumn.FindStringSubmatch(column.JSONPath); match != nil {
			conditions = append(conditions, match[1])
		} else if match := phaseColumn.FindStringSubmatch(column.JSONPath); match != nil {
			fields = append(fields, o.holdsWhenReady(match[1]))
		}
	}
	if len(conditions) > 0 && o.hasText("conditions[*].type") && o.hasText("conditions[*].status") {
		// Ready comes last in the alphabet, and decides.
		return []string{fmt.Sprintf(`${%s.status.conditions.exists(c, c.type == %q && c.status == "True")}`, mainID, slices.Max(conditions))}
	}
	if i := slices.IndexFunc(fields, func(expression string) bool { return expression != "" }); i >= 0 {
		return fields[i : i+1]
	}
	return nil
}

func (o *Offer) hasText(path string) bool {
	declared, exists := kindfields.At(o.kind.Status, knownkinds.ParsePath(path))
	return exists && (declared.Type == "string" || declared.Type == "")
}

// holdsWhenReady is empty unless a field of the status is a boolean, or lists its values.
func (o *Offer) holdsWhenReady(name string) string {
	declared := o.kind.Status.Properties[name]
	if declared.Type == "boolean" && name == "ready" {
		return "${" + mainID + ".status.ready}"
	}
	var good, final []string
	for _, value := range declared.Enum {
		var phase string
		if json.Unmarshal(value.Raw, &phase) != nil || !slices.Contains(goodPhases, strings.ToLower(phase)) {
			continue
		}
		good = append(good, string(value.Raw))
		if slices.Contains(endPhases, strings.ToLower(phase)) {
			final = append(final, string(value.Raw))
		}
	}
	if len(final) > 0 { // a backup that runs is not ready yet
		good = slices.DeleteFunc(good, func(phase string) bool { return strings.EqualFold(phase, `"running"`) })
	}
	if len(good) == 0 {
		return ""
	}
	return fmt.Sprintf("${%s.status.%s in [%s]}", mainID, name, strings.Join(good, ", "))
}
