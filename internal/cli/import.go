package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/internal/migrate/crdimport"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type importOptions struct {
	files, schemas []string
	target         string
	// examples, produces and functions are for Compositions.
	examples, produces []string
	functions          functionAddresses
	packages           *xpkgs
	composites         bool
	isolate            bool
	hasIsolateFlag     bool
	crd                crdOptions
}

var errNothingToImport = errors.New("no blueprint found: expected a ResourceGraphDefinition, or a Composition of Crossplane")

func newImportCommand() *cobra.Command {
	options := importOptions{packages: &xpkgs{}}
	command := &cobra.Command{
		Use:   "import -f FILE",
		Short: "Convert a CRD, a blueprint of kro or a Composition of Crossplane",
		Long: `Convert a blueprint of kro, or a CompositeResourceDefinition of Crossplane with its Compositions, and print the
result. A blueprint of kro keeps its comments. The command needs no kcp, and changes no file.

An operator's CustomResourceDefinition, alone or with api-syncagent's PublishedResource, becomes a blueprint that
creates the operator's object on the host. With --output-dir, it comes with a test case.

An Operation, CronOperation or WatchOperation of Crossplane becomes an Operation.

Crossplane's objects can also come from a Configuration package: an .xpkg file, an OCI layout, or --package.
The command then asks registries for the digests of the functions that the package depends on.

Standard error lists what was not converted or needs your decision, such as kinds that a workspace does not serve.
If a blueprint has errors, it is still printed, and the exit code is 1.`,
		Example: `  krop import -f rgd.yaml > blueprint.yaml

  # With the kinds that it uses, so that all of it is checked
  krop import -f rgd.yaml --schemas crds/

  # As an offering for many tenants: each consumer's objects go into its own namespaces on the host
  krop import -f rgd.yaml --target host

  # An operator's kind, with three of its fields and a Secret
  krop import -f crd.yaml --fields instances,storage.size,imageName --secret '{metadata.name}-app' --output-dir postgres

  # From Crossplane
  krop import -f xrd.yaml -f composition.yaml

  # A Configuration package
  krop import -f platform.xpkg
  krop import --package registry.example.com/team/platform:v1.2.0

  # Run a function to find the kinds that it produces and reads
  krop import -f xrd.yaml -f composition.yaml --example xr.yaml --function function-python=localhost:9443`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			options.hasIsolateFlag = command.Flags().Changed("isolate")
			return options.run(command.Context(), command.InOrStdin(), command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringSliceVarP(&options.files, "filename", "f", nil, "Files and folders with CRDs and PublishedResources, with blueprints of kro, or with definitions, Compositions, Functions and packages of Crossplane; - for standard input.")
	own.StringSliceVar(&options.schemas, "schemas", nil, "Files and folders that define more kinds: CustomResourceDefinitions, APIResourceSchemas and other blueprints.")
	own.StringVar(&options.target, "target", "", "Where the resources go: consumer, or host for isolated namespaces on the host. The default is consumer, "+
		"but host for a CRD, and for a Composition of kinds that workspaces don't serve.")
	own.StringSliceVar(&options.examples, "example", nil, "Files and folders with composite resources, and with objects that their functions observe or read. "+
		"For a CRD, an object for the test case.")
	own.StringSliceVar(&options.produces, "produces", nil, "More kinds that the functions of a Composition return, such as apps/v1/Deployment.")
	own.BoolVar(&options.composites, "composites", false, "For a definition with claimNames, also print a blueprint for the composite kind. "+
		"The default is to do so only if a Composition or an example has that kind.")
	own.BoolVar(&options.isolate, "isolate", true, "For a Composition, keep the selectors and Secrets that a claim names within its consumer: set spec.pipeline.composite.isolate.")
	options.functions.addTo(own, "NAME=HOST:PORT of a function that runs without TLS. The examples are run to find kinds.")
	options.packages.addTo(own)
	options.crd.addTo(own)
	describe(command, own, nil)
	command.MarkFlagsOneRequired("filename", "package")
	return command
}

func (o importOptions) run(ctx context.Context, stdin io.Reader, out, stderr io.Writer) error {
	if !slices.Contains([]v1alpha1.Target{"", v1alpha1.TargetConsumer, v1alpha1.TargetHost}, v1alpha1.Target(o.target)) {
		return fmt.Errorf("--target: %q is neither consumer nor host", o.target)
	}
	in, err := o.packages.readInputs(ctx, o.files, o.schemas, stdin)
	if err != nil {
		return err
	}
	warnOf(stderr, in.warnings...)
	if len(in.documents) == 0 && len(o.packages.functions) > 0 {
		return o.packages.printFunctions(out)
	}
	has := func(is func(*document) bool) bool { return slices.ContainsFunc(in.documents, is) }
	hasOthers := has(func(d *document) bool { return crossplane.Converts(d.Object) || isBlueprint(d.Object) })
	switch {
	case !hasOthers && has(func(d *document) bool { return crdimport.Converts(d.Object) }):
		return o.fromCRD(in, stdin, out, stderr)
	case o.crd.givenFlag() != "":
		return fmt.Errorf("--%s is for a CustomResourceDefinition: give one by -f, without blueprints and Compositions", o.crd.givenFlag())
	case has(func(d *document) bool { return crossplane.Converts(d.Object) }) && !has(func(d *document) bool { return d.fromKro }):
		examples, warnings, err := readAll(o.examples, stdin)
		if err != nil {
			return err
		}
		warnOf(stderr, warnings...)
		return o.fromCrossplane(ctx, in, examples, out, stderr)
	case has(func(d *document) bool { return isBlueprint(d.Object) }):
		return o.fromKro(in, out, stderr)
	default:
		return errNothingToImport
	}
}

func (o importOptions) fromKro(in *inputs, out, stderr io.Writer) (err error) {
	if len(o.examples)+len(o.produces)+len(o.functions) > 0 {
		return errors.New("--example, --produces and --function are for Compositions: import those without blueprints of kro")
	}
	if o.composites {
		return errors.New("--composites is for Compositions: import those without blueprints of kro")
	}
	if o.hasIsolateFlag {
		return errors.New("--isolate is for Compositions: for blueprints of kro, use --target host")
	}
	var problems []problem
	if v1alpha1.Target(o.target) == v1alpha1.TargetHost {
		if problems, err = in.moveToHost(); err != nil {
			return err
		}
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
