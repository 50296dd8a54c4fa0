package crdimport

import (
	"fmt"
	"regexp"
	"strings"

	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// maxSummary keeps a description to a few lines of the catalogue.
const maxSummary = 400

// summary is the first paragraph of a description, on one line.
func summary(description string) string {
	first, _, _ := strings.Cut(strings.TrimSpace(description), "\n\n")
	text := []rune(strings.Join(strings.Fields(first), " "))
	if len(text) > maxSummary {
		text = append(text[:maxSummary], '…')
	}
	return string(text)
}

// takePresentation keeps the columns, selectable fields and scale whose fields the instance has.
func (o *Offer) takePresentation() {
	var lost []string
	for _, column := range o.version.AdditionalPrinterColumns {
		column.Description = ""
		if o.translate(&column.JSONPath) {
			o.schema.AdditionalPrinterColumns = append(o.schema.AdditionalPrinterColumns, column)
		} else {
			lost = append(lost, fmt.Sprintf("the column %q", column.Name))
		}
	}
	for _, selectable := range o.version.SelectableFields {
		if o.translate(&selectable.JSONPath) {
			o.schema.SelectableFields = append(o.schema.SelectableFields, selectable)
		} else {
			lost = append(lost, "the field selector "+selectable.JSONPath)
		}
	}
	if o.version.Subresources != nil && o.version.Subresources.Scale != nil {
		scale := *o.version.Subresources.Scale
		scale.LabelSelectorPath = nil // consumers do not see the Pods
		if o.translate(&scale.SpecReplicasPath) && o.translate(&scale.StatusReplicasPath) {
			o.schema.Scale = &scale
		} else {
			lost = append(lost, "scale")
		}
	}
	if lost != nil {
		o.note("spec.versions", "left out, since the API lacks their fields: "+strings.Join(lost, ", "))
	}
}

var (
	quotedKey = regexp.MustCompile(`\.?\['([\w-]+)'\]`)
	subscript = regexp.MustCompile(`\[[^]]*\]`)
)

// translate makes a JSONPath of the operator's object one of the instance, and says whether the instance has that field.
func (o *Offer) translate(jsonPath *string) bool {
	text := o.inInstance(strings.TrimPrefix(quotedKey.ReplaceAllString(*jsonPath, ".$1"), "."))
	*jsonPath = "." + text
	if name, isStatus := strings.CutPrefix(text, "status."); isStatus && kindfields.IsOwnStatus(name) {
		*jsonPath = ".status." + o.statusName(name)
		return o.computed[o.statusName(name)] != ""
	}
	if strings.HasPrefix(text, "status.conditions") {
		return o.taken.Conditions && conditionField.MatchString(text)
	}
	_, isTaken := kindfields.At(objectWith(o.taken.Spec, o.taken.Status), knownkinds.ParsePath(subscript.ReplaceAllString(text, "[*]")))
	return isTaken || strings.HasPrefix(text, "metadata.")
}

// conditionField matches what an instance has of a condition. An index would find one of krop's.
var conditionField = regexp.MustCompile(`\[\?.*\]\.(type|status|reason|message|lastTransitionTime)$`)
