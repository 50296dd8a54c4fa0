package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func newWhyCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var output string
	command := &cobra.Command{
		Use:   "why TYPE/NAME",
		Short: "Explain why an instance, a blueprint or a Function is not ready",
		Long: `Explain why an instance is not ready, or why its deletion does not finish. The command follows the children's
dependencies to the cause, and says what you can do.

If you name a child, it explains the instance that owns it. If you name a blueprint, it also reports on the rollout.
If you name a Function, it says why that does not answer, or why its pod does not start.`,
		Example: `  krop why database/orders
  krop why configmap/orders-settings
  krop why rgd/databases
  krop why function/kcl`,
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
	explanations, err := reader.explanations(ctx, typed)
	if err != nil {
		return err
	}
	reader.printNotes(out, typed.output)
	for i, explanation := range explanations {
		if i > 0 {
			_, _ = fmt.Fprintln(out)
		}
		if err := printExplanation(out, explanation, typed.output); err != nil {
			return err
		}
	}
	return nil
}

// explanations has one for each object that the arguments name.
func (r *instanceReader) explanations(ctx context.Context, typed explaining) (all []*graph.Explanation, err error) {
	found, _, err := r.find(ctx, typed.args)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, errNoInstances
	}
	for _, info := range found {
		if info.Mapping.Resource == functionResource {
			all = append(all, explainFunction(info.Object.(*unstructured.Unstructured)))
			continue
		}
		g, err := r.graphOf(ctx, info)
		if err != nil {
			return nil, err
		}
		workspaceVisitor{r.Reader, r.config}.visit(ctx, g)
		explanation := g.Explain(graph.Commands{Krop: typed.krop, ExportOf: func(of graph.Instance) string { return r.exportOf(ctx, of) }})
		if isInKcp := info.Object.(*unstructured.Unstructured).GetAnnotations()[v1alpha1.AnnotationCluster] != ""; !isInKcp {
			r.explainAgent(ctx, explanation, g, typed.krop)
		}
		all = append(all, explanation)
	}
	return all, nil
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
