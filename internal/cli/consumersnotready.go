package cli

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/printers"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// notReadyIn returns the consumers' instances that are not ready, the worst first.
func notReadyIn(consumers []*consumer) (all []v1alpha1.NotReadyInstance) {
	for _, each := range consumers {
		all = append(all, each.NotReady...)
	}
	slices.SortFunc(all, rollout.CompareNotReady)
	return all
}

// noteNotReady adds a few of those instances to the table of workspaces. Scripts read that table, so this is for standard error.
func noteNotReady(stderr io.Writer, consumers []*consumer) error {
	summary := rollout.SummarizeNotReady(notReadyIn(consumers))
	if summary == nil {
		return nil
	}
	fmt.Fprintf(stderr, "\nNot ready%s:\n", share(len(summary.Instances), int(summary.Count)))
	return printNotReady(stderr, consumers, summary.Instances)
}

// noteWarnings is for standard error too.
func noteWarnings(stderr io.Writer, consumers []*consumer, listsAll bool) error {
	var all []v1alpha1.NotReadyInstance
	for _, each := range consumers {
		all = append(all, each.Warnings...)
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, rollout.CompareNotReady)
	listed := all
	if !listsAll {
		listed = rollout.SummarizeNotReady(all).Instances
	}
	fmt.Fprintf(stderr, "\nWarnings%s:\n", share(len(listed), len(all)))
	return printNotReady(stderr, consumers, listed)
}

// share is empty if all are listed.
func share(listed, all int) string {
	if listed == all {
		return ""
	}
	return fmt.Sprintf(" (%d of %d; --not-ready lists all)", listed, all)
}

func printNotReady(out io.Writer, consumers []*consumer, instances []v1alpha1.NotReadyInstance) error {
	paths := make(map[string]string, len(consumers))
	for _, each := range consumers {
		paths[each.Workspace] = each.Path
	}
	table := printers.GetNewTabWriter(out)
	fmt.Fprintln(table, "WORKSPACE\tINSTANCE\tSTATE\tSINCE\tMESSAGE")
	for _, each := range instances {
		message := printers.EscapeTerminal(strings.Join(strings.Fields(each.Message), " ")) // it may quote the consumer's input
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n",
			paths[each.Workspace], path.Join(each.Namespace, each.Name), each.State, duration.HumanDuration(max(0, time.Since(each.Since.Time))), message)
	}
	return table.Flush()
}
