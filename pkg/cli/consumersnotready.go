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

	"go.opendefense.cloud/krop/internal/api/notready"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// notReadyIn returns the consumers' instances that are not ready, the worst first.
func notReadyIn(consumers []*consumer) (all []v1alpha1.NotReadyInstance) {
	for _, each := range consumers {
		all = append(all, each.NotReady...)
	}
	slices.SortFunc(all, notready.Compare)
	return all
}

// noteNotReady adds a few of those instances to the table of workspaces. Scripts read that table, so this is for standard error.
func noteNotReady(stderr io.Writer, consumers []*consumer) error {
	summary := notready.Summarize(notReadyIn(consumers))
	if summary == nil {
		return nil
	}
	more := ""
	if int(summary.Count) > len(summary.Instances) {
		more = fmt.Sprintf(" (%d of %d; --not-ready lists all)", len(summary.Instances), summary.Count)
	}
	fmt.Fprintf(stderr, "\nNot ready%s:\n", more)
	return printNotReady(stderr, consumers, summary.Instances)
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
