package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// addVerbosity takes the place of the -v that all commands have, and needs no level. -v=4, -v 4 and -v4 still work.
func addVerbosity(flags *pflag.FlagSet, level *int) {
	flags.IntVarP(level, "v", "v", 0, "Print what each step of a pipeline changes, to standard error.")
	flags.Lookup("v").NoOptDefVal = "1"
	for _, digit := range strings.Split("0123456789", "") { // pflag reads -v4 as -v -4
		flags.BoolP(digit, digit, false, "")
		flags.Lookup(digit).Hidden = true
	}
}

// onlyALevel allows no argument but the level of -v 4.
func onlyALevel(command *cobra.Command, args []string) error {
	if len(args) == 1 && command.Flags().Changed("v") && command.Flags().Set("v", args[0]) == nil {
		return nil
	}
	return cobra.NoArgs(command, args)
}

func printSteps(out io.Writer, all []rendered) {
	var text planText
	for _, r := range all {
		if len(all) > 1 && len(r.steps) > 0 {
			fmt.Fprintf(&text, "%s:\n", kindAndName(r.instance))
		}
		for _, trace := range r.steps {
			text.step(trace)
		}
	}
	fmt.Fprint(out, text.String())
}

// step shows what a step has changed in the desired state and in the context.
func (t *planText) step(trace functionclient.StepTrace) {
	fmt.Fprintf(t, "step %q, function %q, %s\n", trace.Step, trace.Function, v1alpha1.Count(trace.Calls, "call"))
	length := t.Len()
	for _, requirement := range trace.Requirements {
		fmt.Fprintf(t, "  requires %s\n", requirement)
	}
	before, after := trace.Before, trace.After
	for _, key := range sets.List(sets.KeySet(before.Resources).Union(sets.KeySet(after.Resources))) {
		t.desired(key, before, after)
	}
	t.fields("  ", engine.Diff(stateOf(before), stateOf(after)), 0)
	for _, result := range trace.Results {
		fmt.Fprintf(t, "  %s\n", result)
	}
	if t.Len() == length {
		t.WriteString("  no changes\n")
	}
}

func (t *planText) desired(key string, before, after functionclient.State) {
	old, now := &unstructured.Unstructured{Object: before.Resources[key]}, &unstructured.Unstructured{Object: after.Resources[key]}
	action := v1alpha1.ActionUpdate
	switch {
	case now.Object == nil:
		t.line(v1alpha1.ActionDelete, key+"   "+strings.ToLower(old.GetKind()))
		return
	case old.Object == nil:
		action, old.Object = v1alpha1.ActionCreate, map[string]any{"apiVersion": now.GetAPIVersion(), "kind": now.GetKind()}
	}
	text, fields := key+"   "+strings.ToLower(now.GetKind()), engine.Diff(old, now)
	wasReady, wasSaid := before.Ready[key]
	if ready, said := after.Ready[key]; said && (!wasSaid || ready != wasReady) {
		text += fmt.Sprintf(", ready: %t", ready)
	} else if action == v1alpha1.ActionUpdate && len(fields) == 0 {
		return
	}
	t.line(action, text)
	t.fields("      ", fields, 0)
}

// stateOf has all of a state but its objects. engine.Diff would skip a status at the top.
func stateOf(state functionclient.State) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"context": state.Context, "pipeline": map[string]any{"status": state.Status}}}
}

// outcome is what an instance or a run has beside children.
type outcome struct {
	Status     map[string]any `json:"status,omitempty"`
	Conditions []string       `json:"conditions,omitempty"`
	Results    []string       `json:"results,omitempty"`
	// StatusWaitsFor says why fields of the status are missing.
	StatusWaitsFor []string `json:"statusWaitsFor,omitempty"`
	// Outputs are those of an Operation's steps.
	Outputs map[string]map[string]any `json:"outputs,omitempty"`
}

func (out outcome) withResults(results []engine.StepResult) outcome {
	for _, result := range results {
		out.Results = append(out.Results, fmt.Sprintf("step %s says %s", result.Step, result.Message))
	}
	return out
}

// addTo adds the outcome as a comment, so that all objects of the output are children.
func (out outcome) addTo(text *strings.Builder, heading string) error {
	if len(out.Status)+len(out.Conditions)+len(out.Results)+len(out.Outputs) == 0 {
		return nil
	}
	written, err := yaml.Marshal(out)
	text.WriteString(heading + "\n")
	for line := range strings.Lines(string(written)) {
		text.WriteString("# " + line)
	}
	return err
}

func isEmpty(text string) bool { return text == "" }
