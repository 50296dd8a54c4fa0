package cli

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"unicode"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// runPrinter prints the states of a run and of its parts, each of them once.
type runPrinter struct {
	out    io.Writer
	name   string
	dryRun bool
	// last is the last headline of each run.
	last map[string]string
}

func newRunPrinter(out io.Writer, name string, dryRun bool) *runPrinter {
	return &runPrinter{out: out, name: name, dryRun: dryRun, last: map[string]string{}}
}

func (p *runPrinter) started() {
	if p.dryRun {
		p.line("operationrun/%s started (dry run)", p.name)
	} else {
		p.line("operationrun/%s started", p.name)
	}
}

// print adds the details once the run has finished. Of an unfinished one, it only prints what explains the wait.
func (p *runPrinter) print(run *v1alpha1.OperationRun) {
	status := run.Status
	if !status.State.IsFinished() && status.Message == "" && status.Instances == nil {
		return
	}
	headline := runHeadline(run)
	if p.last[run.Name] == headline {
		return
	}
	p.last[run.Name] = headline
	p.line("%s", headline)
	if status.State.IsFinished() {
		p.details(status)
	}
}

func runHeadline(run *v1alpha1.OperationRun) string {
	status, subject := run.Status, "operationrun/"+run.Name
	if run.Spec.Parent != "" && run.Spec.Instance != nil {
		subject = runObjectText(*run.Spec.Instance)
	}
	text := subject + ": " + string(status.State)
	if status.Attempts > 1 {
		text += fmt.Sprintf(", attempt %d", status.Attempts)
	}
	if of := status.Instances; of != nil {
		text += fmt.Sprintf(" (%d succeeded, %d failed, %d skipped of %s)", of.Succeeded, of.Failed, of.Skipped, v1alpha1.Count(int(of.Total), "instance"))
	}
	if status.Message != "" && (status.Instances == nil || status.State != v1alpha1.RunSucceeded || status.Instances.Skipped > 0) { // otherwise the counts say it all
		text += ": " + status.Message
	}
	return text
}

// runObjectText is what --instance takes. The namespace of a cluster-scoped instance is empty.
func runObjectText(object v1alpha1.RunObject) string {
	return cmp.Or(object.Workspace, object.Cluster) + "/" + object.Namespace + "/" + object.Name
}

func (p *runPrinter) details(status v1alpha1.OperationRunStatus) {
	for _, result := range status.Results {
		switch {
		case strings.HasSuffix(status.Message, ": "+result.Message): // a fatal one, which the headline has
		case result.Warning:
			p.line("  step %s warns: %s", result.Step, result.Message)
		default:
			p.line("  step %s says: %s", result.Step, result.Message)
		}
	}
	for _, output := range status.Outputs {
		p.line("  output of step %s:", output.Step)
		text, err := yaml.JSONToYAML(output.Output.Raw)
		if err != nil {
			text = output.Output.Raw
		}
		for line := range strings.Lines(string(text)) {
			p.line("    %s", strings.TrimSuffix(line, "\n"))
		}
	}
	for _, write := range status.Writes {
		p.write(write)
	}
}

func (p *runPrinter) write(write v1alpha1.RunWrite) {
	var remark string
	switch {
	case p.dryRun:
		remark = ", dry run"
	case !write.Written:
		remark = ", not written"
	}
	p.line("  %s %s %s (%s%s)", strings.ToLower(string(write.Action)), write.Kind, path.Join(write.Namespace, write.Name),
		strings.TrimSpace(string(write.Target)+" "+write.Host), remark)
}

// line prints one line, whatever the texts of functions and users contain. They can neither forge another line nor colour this one.
func (p *runPrinter) line(format string, args ...any) {
	var text strings.Builder
	for _, character := range fmt.Sprintf(format, args...) {
		if unicode.IsGraphic(character) {
			text.WriteRune(character)
		} else {
			text.WriteString(strings.Trim(strconv.QuoteRune(character), "'"))
		}
	}
	fmt.Fprintln(p.out, text.String())
}
