package cli

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/pmezard/go-difflib/difflib"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// longText is the number of lines from which a text, such as a function's template, is compared line by line.
const longText = 5

// changedLines shows the lines in which two long texts differ, with their numbers. It is empty for other values.
func (t *planText) changedLines(indent string, field v1alpha1.FieldChange) string {
	var texts [2]string
	if json.Unmarshal(field.Old, &texts[0]) != nil || json.Unmarshal(field.New, &texts[1]) != nil {
		return ""
	}
	before, after := strings.Split(texts[0], "\n"), strings.Split(texts[1], "\n")
	if min(len(before), len(after)) < longText {
		return ""
	}
	var out strings.Builder
	for _, edit := range difflib.NewMatcher(before, after).GetOpCodes() {
		if edit.Tag == 'e' {
			continue
		}
		for i := edit.I1; i < edit.I2; i++ {
			fmt.Fprintf(&out, "%s%s %d: %q\n", indent, t.paint(red, "-"), i+1, before[i])
		}
		for i := edit.J1; i < edit.J2; i++ {
			fmt.Fprintf(&out, "%s%s %d: %q\n", indent, t.paint(green, "+"), i+1, after[i])
		}
	}
	return out.String()
}
