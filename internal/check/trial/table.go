package trial

import (
	"fmt"
	"io"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
)

// titleWidth fits the titles with short names of shards. A longer one widens the rows from there on.
const titleWidth = len("second-api beta from root")

// table prints a step's title when it begins, and the rest of its row when it ends. It ignores errors: the trial has to clean up
// even if nobody reads its output any more.
type table struct {
	out   io.Writer
	width int // zero before the first row
}

func (t *table) begin(title string) {
	if t.width == 0 {
		t.width = titleWidth
		t.begin("STEP")
		t.end(setupcheck.Outcome{Result: "RESULT", Message: "MESSAGE"})
	}
	t.width = max(t.width, len(title))
	fmt.Fprintf(t.out, "%-*s   ", t.width, title)
}

func (t *table) end(outcome setupcheck.Outcome) {
	fmt.Fprintf(t.out, "%-*s   %s\n", len(setupcheck.NotChecked), outcome.Result, outcome.Message)
	if outcome.Action != "" {
		fmt.Fprintf(t.out, "  Repair: %s\n", outcome.Action)
	}
	if outcome.Warning != "" {
		fmt.Fprintf(t.out, "  Warning: %s\n", outcome.Warning)
	}
}
