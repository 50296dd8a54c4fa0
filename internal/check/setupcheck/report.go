package setupcheck

import (
	"fmt"
	"strings"
	"text/tabwriter"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// Result says how a step has ended.
type Result string

// The results. Nothing follows from NotChecked.
const (
	OK         Result = "OK"
	Failed     Result = "Failed"
	NotChecked Result = "NotChecked"
)

// Outcome is what a step has found.
type Outcome struct {
	Result  Result `json:"result"`
	Message string `json:"message"`
	// Action says how to repair a failure.
	Action string `json:"action,omitempty"`
	// Warning is a risk that fails nothing.
	Warning string `json:"warning,omitempty"`
}

// Step is a line of the report.
type Step struct {
	Name string `json:"name"`
	// Subject is the shard or the workspace, for steps that run once for each.
	Subject string `json:"subject,omitempty"`
	Outcome
}

// Title is the name with the subject.
func (s Step) Title() string { return strings.TrimSpace(s.Name + " " + s.Subject) }

// Report has all steps in their order. At most one has failed.
type Report struct {
	Steps []Step `json:"steps"`
}

// Failure is the step that has failed, or nil.
func (r *Report) Failure() *Step {
	for i := range r.Steps {
		if r.Steps[i].Result == Failed {
			return &r.Steps[i]
		}
	}
	return nil
}

// tablePadding is the blanks between two columns, as kubectl has them.
const tablePadding = 3

// String is a table of the steps, and then the warnings and what to repair.
func (r *Report) String() string {
	var out strings.Builder // which never fails
	table := tabwriter.NewWriter(&out, 0, 0, tablePadding, ' ', 0)
	_, _ = fmt.Fprintln(table, "STEP\tRESULT\tMESSAGE")
	for _, step := range r.Steps {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\n", step.Title(), step.Result, step.Message)
	}
	_ = table.Flush()
	printed := map[string]bool{} // the steps of several shards may have the same warning
	for _, step := range r.Steps {
		if step.Warning != "" && !printed[step.Warning] {
			printed[step.Warning] = true
			fmt.Fprintf(&out, "\nWarning: %s\n", step.Warning)
		}
	}
	if failure := r.Failure(); failure != nil {
		fmt.Fprintf(&out, "\nRepair this first: %s\n", failure.Action)
	}
	return out.String()
}

func passed(message string) Outcome { return Outcome{Result: OK, Message: message} }

func notChecked(reason string) Outcome { return Outcome{Result: NotChecked, Message: reason} }

func failed(message, action string) Outcome {
	return Outcome{Result: Failed, Message: message, Action: action}
}

// unable is the outcome of a request that the step needs. The user's lack of a right is no fault of the installation.
func unable(to string, err error) Outcome {
	if apierrors.IsForbidden(err) {
		return notChecked("you may not " + to)
	}
	return failed("cannot "+to+": "+quoted(err), "Check that all of kcp's shards are ready, and read their logs.")
}

// quoted makes one line of an error, which may have a server's words.
func quoted(err error) string { return quote.Text(wire.HideSecrets(err.Error())) }
