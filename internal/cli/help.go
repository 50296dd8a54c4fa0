package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	cliflag "k8s.io/component-base/cli/flag"
)

// printHelp prints what a command does, examples, and its flags in sections. In examples, krop has the name under which it was called.
func printHelp(out io.Writer, command *cobra.Command, sections cliflag.NamedFlagSets) {
	_, _ = fmt.Fprintf(out, "%s\n\nUsage:\n  %s\n", command.Long, command.UseLine())
	if command.Example != "" {
		example := strings.ReplaceAll(command.Example, "  krop ", "  "+calledAs(command)+" ")
		_, _ = fmt.Fprintf(out, "\nExamples:\n%s\n", example)
	}
	for _, name := range sections.Order {
		if flags := sections.FlagSets[name].FlagUsagesWrapped(helpColumns); flags != "" {
			_, _ = fmt.Fprintf(out, "\n%s:\n%s", name, flags)
		}
	}
}
