package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type importOptions struct {
	files, schemas []string
	target         string
}

func newImportCommand() *cobra.Command {
	options := importOptions{}
	command := &cobra.Command{
		Use:   "import -f FILE",
		Short: "Print a blueprint of kro as one of krop",
		Long: `Print a blueprint of kro as one of krop, with its comments. No server is needed, and no file is changed.

What needs a decision goes to standard error, such as kinds that a workspace does not serve. The exit code is 1 if a blueprint has
errors. It is printed all the same.`,
		Example: `  krop import -f rgd.yaml > blueprint.yaml

  # With the kinds that it uses, so that all of it is checked
  krop import -f rgd.yaml --schemas crds/

  # As an offering for many tenants: each consumer's objects go into its own namespaces on the host
  krop import -f rgd.yaml --target host`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return options.run(command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVarP(&options.files, "filename", "f", nil, "Files and folders with blueprints of kro; - for standard input.")
	own.StringSliceVar(&options.schemas, "schemas", nil, "Files and folders that define more kinds: CustomResourceDefinitions, APIResourceSchemas and other blueprints.")
	own.StringVar(&options.target, "target", string(v1alpha1.TargetConsumer), "Where the resources go: consumer, or host for isolated namespaces on the host.")
	describe(command, own, nil)
	_ = command.MarkFlagRequired("filename")
	return command
}

func (o importOptions) applyTarget(in *inputs) ([]problem, error) {
	switch v1alpha1.Target(o.target) {
	case v1alpha1.TargetConsumer:
		return nil, nil
	case v1alpha1.TargetHost:
		return in.moveToHost()
	default:
		return nil, fmt.Errorf("--target: %q is neither consumer nor host", o.target)
	}
}

func (o importOptions) run(stdin io.Reader, out, stderr io.Writer) error {
	in, err := readInputs(o.files, o.schemas, stdin)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(in.documents, func(d *document) bool { return isBlueprint(d.Object) }) {
		return errNoBlueprint
	}
	problems, err := o.applyTarget(in)
	if err != nil {
		return err
	}
	problems = append(problems, in.ignored()...)
	for i, d := range in.documents {
		text, lostComments, err := d.YAML()
		if err != nil {
			return err
		}
		if i > 0 && !strings.HasPrefix(text, "---") {
			text = "---\n" + text
		}
		if _, err := io.WriteString(out, text); err != nil {
			return err
		}
		if lostComments {
			problems = append(problems, d.warning("", fmt.Sprintf("the comments of %s could not be kept", d.title())))
		}
		if !d.fromKro {
			problems = append(problems, d.warning("", fmt.Sprintf("%s is printed unchanged: it is no blueprint of kro.run/v1alpha1", d.title())))
		}
		if b := in.blueprintIn(d); b != nil {
			problems = append(problems, in.decisions(b)...)
		}
	}
	report(stderr, problems)
	return errorsIn(problems)
}
