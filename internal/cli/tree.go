package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/ui"
)

type treeOptions struct {
	kubectl *genericclioptions.ConfigFlags
	output  string
	watch   bool
	all     bool
}

// formats are those of krop tree.
var formats = []string{"wide", "json", "yaml", "html", "mermaid", "dot"}

func newTreeCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	options := treeOptions{kubectl: kubectl}
	command := &cobra.Command{
		Use:   "tree [TYPE/NAME]",
		Short: "Show what an instance or a blueprint consists of",
		Long: `Show the children of an instance, including nested instances. Each row says where the child is, its state,
and what it waits for.

If you name a child, the command shows the instance that owns it. If you name a blueprint, it shows its resources.
If you name nothing, it shows all instances of the namespace, and the cluster-scoped ones.`,
		Example: `  # The database orders, with all that belongs to it
  krop tree database/orders

  # All databases of a namespace, until you press Ctrl-C
  krop tree databases -n team-a --watch

  # A picture for a page in Markdown
  krop tree database/orders -o mermaid`,
		Args: cobra.ArbitraryArgs,
		RunE: func(command *cobra.Command, args []string) error {
			return options.run(command.Context(), command.OutOrStdout(), args)
		},
		ValidArgsFunction: completeInstances(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVarP(&options.output, "output", "o", "", "Output format: "+strings.Join(formats, ", ")+"; a table if empty.")
	own.BoolVarP(&options.watch, "watch", "w", false, "Print the tree again after each change.")
	own.BoolVar(&options.all, "all", false, "Show every child, even if a resource has many.")
	describe(command, own, kubectl)
	_ = command.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	return command
}

func (o treeOptions) run(ctx context.Context, out io.Writer, args []string) error {
	reader, err := newInstanceReader(o.kubectl)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		if args, err = reader.allKinds(); err != nil {
			return err
		}
	}
	reader.unfolded, reader.watching = o.all, o.watch
	read := func() ([]*graph.Graph, bool, error) { return reader.graphs(ctx, args) }
	if o.watch {
		return o.follow(ctx, out, reader, read)
	}
	graphs, single, err := read()
	if err != nil {
		return err
	}
	reader.printNotes(out, o.output)
	return o.print(out, graphs, single)
}

func (o treeOptions) print(out io.Writer, graphs []*graph.Graph, single bool) error {
	var content any = graphs[0]
	if !single {
		content = map[string]any{"items": graphs}
	}
	switch o.output {
	case "", "wide":
		table := graph.Table{Now: time.Now(), Wide: o.output == "wide", Coloured: IsTerminal(out) && os.Getenv("NO_COLOR") == ""}
		return table.Write(out, graphs)
	case "json":
		return printJSON(out, content)
	case "yaml":
		return printYAML(out, content)
	}
	return o.draw(out, graphs)
}

// draw writes formats that show one instance.
func (o treeOptions) draw(out io.Writer, graphs []*graph.Graph) error {
	if len(graphs) != 1 {
		return fmt.Errorf("--output=%s shows one instance, and %d were found: name one", o.output, len(graphs))
	}
	switch o.output {
	case "mermaid":
		return graphs[0].WriteMermaid(out)
	case "dot":
		return graphs[0].WriteDOT(out)
	case "html":
		return ui.WriteHTML(out, graphs[0])
	default:
		return fmt.Errorf("--output: %q is not a format; use one of %v", o.output, formats)
	}
}

// follow prints graphs again whenever they have changed, until the instance is gone.
func (o treeOptions) follow(ctx context.Context, out io.Writer, reader *instanceReader, read func() ([]*graph.Graph, bool, error)) error {
	changes := newChanges(ctx, reader.Objects)
	var shown []byte
	for {
		graphs, single, err := read()
		if apierrors.IsNotFound(err) && shown != nil {
			return nil
		}
		if err != nil {
			return err
		}
		changes.watch(graphs, !single)
		now, err := json.Marshal(graphs)
		if err != nil {
			return err
		}
		if !bytes.Equal(now, shown) {
			shown = now
			if screen, is := out.(terminal); is {
				screen.clear()
			}
			reader.printNotes(out, o.output)
			if err := o.print(out, graphs, single); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changes.happened:
		}
	}
}
