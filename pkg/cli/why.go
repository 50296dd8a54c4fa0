package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/clients/offerings"
	"go.opendefense.cloud/krop/pkg/graph"
)

func newWhyCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var output string
	command := &cobra.Command{
		Use:   "why TYPE/NAME",
		Short: "Explain why an instance or a blueprint is not ready",
		Long: `Explain why an instance is not ready, or why its deletion does not finish. The command follows the children's
dependencies to the cause, and says what you can do.

If you name a child, it explains the instance that owns it. If you name a blueprint, it also reports on the rollout.`,
		Example: `  krop why database/orders
  krop why configmap/orders-settings
  krop why rgd/databases`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			return explain(command.Context(), command.OutOrStdout(), kubectl, explaining{args, output, calledAs(command)})
		},
		ValidArgsFunction: completeInstances(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVarP(&output, "output", "o", "", "Output format: json or yaml; text if empty.")
	describe(command, own, kubectl)
	return command
}

// explaining is what the user of krop why has typed.
type explaining struct {
	args         []string
	output, krop string
}

func explain(ctx context.Context, out io.Writer, kubectl *genericclioptions.ConfigFlags, typed explaining) error {
	reader, err := newInstanceReader(kubectl)
	if err != nil {
		return err
	}
	graphs, _, err := reader.graphs(ctx, typed.args)
	if err != nil {
		return err
	}
	reader.printNotes(out, typed.output)
	for i, g := range graphs {
		if i > 0 {
			_, _ = fmt.Fprintln(out)
		}
		explanation := g.Explain(graph.Commands{Krop: typed.krop, ExportOf: func(of graph.Instance) string { return reader.exportOf(ctx, of) }})
		reader.explainAgent(ctx, explanation, g, typed.krop)
		if err := printExplanation(out, explanation, typed.output); err != nil {
			return err
		}
	}
	return nil
}

func printExplanation(out io.Writer, explanation *graph.Explanation, format string) error {
	switch format {
	case "":
		return explanation.Write(out)
	case "json":
		return printJSON(out, explanation)
	case "yaml":
		return printYAML(out, explanation)
	default:
		return fmt.Errorf("--output: %q is not a format; use one of %v", format, []string{"json", "yaml"})
	}
}

func printJSON(out io.Writer, content any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "    ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(content)
}

func printYAML(out io.Writer, content any) error {
	text, err := yaml.Marshal(content)
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}

// exportOf is the APIExport that an instance's kind is bound from, as krop bind takes it; empty if the user may not know.
func (r *instanceReader) exportOf(ctx context.Context, instance graph.Instance) string {
	client, err := offerings.New(r.config, offerings.Options{})
	if err != nil {
		return ""
	}
	group, _, _ := strings.Cut(instance.APIVersion, "/")
	return client.ExportOf(ctx, schema.GroupResource{Group: group, Resource: instance.Resource})
}
