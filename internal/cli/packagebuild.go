package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var headerExample = `  apiVersion: ` + v1alpha1.GroupVersion.String() + `
  kind: ` + artifact.HeaderKind + `
  metadata: {name: database}
  spec:
    version: 1.2.0
    dependsOn:
    - {name: network, version: ^1.1}`

// buildOptions are those of the commands that read a package's files.
type buildOptions struct {
	files, schemas []string
	version        string
	registry       registryOptions
}

func (o *buildOptions) addTo(flags *pflag.FlagSet) {
	flags.StringSliceVarP(&o.files, "filename", "f", nil, "Files and folders with the header and the objects of the package; - for standard input.")
	flags.StringSliceVar(&o.schemas, "schemas", nil, "Files and folders that define more kinds, such as those of the host. They are not packaged.")
	flags.StringVar(&o.version, "version", "", "The package's version, instead of that in its header.")
	o.registry.addTo(flags)
}

func newPackageBuildCommand() *cobra.Command {
	var options buildOptions
	var layout, source string
	command := &cobra.Command{
		Use:   "build -f FILE -o FOLDER",
		Short: "Check a package, and write it as an OCI layout",
		Long: `Check the files as krop validate does, and write them as a package into an OCI layout. One version of krop gives the same
objects the same digest. Objects of other kinds, such as instances, are left out with a warning. One document is the header:

` + headerExample + `

A dependency's version is a range or a digest.`,
		Example: `  krop package build -f database/ -o database.oci

  # With its dependencies, from the repositories beside this one
  krop package build -f database/ -o database.oci --source registry.example.com/team/database`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			graph, err := options.build(command, source, true)
			if err != nil {
				return err
			}
			return writeLayout(graph, layout, command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	options.addTo(own)
	own.StringVarP(&layout, "output", "o", "", "Folder for the OCI layout.")
	own.StringVar(&source, "source", "", "The package's repository. Dependencies are downloaded from its sibling repositories, used for the check, and included.")
	describe(command, own, nil)
	_ = command.MarkFlagRequired("filename")
	_ = command.MarkFlagRequired("output")
	return command
}

func newPackagePushCommand() *cobra.Command {
	var options buildOptions
	var layout string
	var push artifact.PushOptions
	command := &cobra.Command{
		Use:   "push REPOSITORY",
		Short: "Upload a package to a registry",
		Long: `Upload a package under the tag of its version. From files, it is checked and built first, as by krop package build. From an OCI
layout, its dependencies and all signatures are uploaded too, and keep their digests. Each package is printed as REPOSITORY@DIGEST.`,
		Example: `  krop package push registry.example.com/team/database -f database/

  # And sign it
  krop package push registry.example.com/team/database -f database/ | xargs cosign sign --key cosign.key

  # What krop package pull has written elsewhere
  krop package push mirror.example.com/offers/database --layout database.oci`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			if _, err := artifact.NameOf(args[0]); err != nil {
				return err
			}
			graph, err := options.toPush(command, args[0], layout)
			if err != nil {
				return err
			}
			return options.registry.push(command.Context(), args[0], graph, push, command.OutOrStdout())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	options.addTo(own)
	own.StringVar(&layout, "layout", "", "Folder of an OCI layout, instead of files.")
	own.BoolVar(&push.Force, "force", false, "Replace a version that exists with other content. Existing installations keep the old content.")
	describe(command, own, nil)
	command.MarkFlagsOneRequired("filename", "layout")
	for _, forFiles := range []string{"filename", "schemas", "version"} {
		command.MarkFlagsMutuallyExclusive(forFiles, "layout")
	}
	return command
}

func (o buildOptions) toPush(command *cobra.Command, repository, layout string) (*artifact.Graph, error) {
	if layout == "" {
		return o.build(command, repository, false)
	}
	graph, err := artifact.ReadLayout(layout)
	if err == nil {
		warnOf(command.ErrOrStderr(), graph.Warnings...)
	}
	return graph, err
}

func (o registryOptions) push(ctx context.Context, repository string, graph *artifact.Graph, options artifact.PushOptions, out io.Writer) error {
	client, err := o.client()
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Push(ctx, repository, graph, options); err != nil {
		return withRegistryHint(err)
	}
	for _, p := range graph.Packages {
		fmt.Fprintf(out, "%s@%s\n", artifact.Beside(repository, p.Name), p.Digest)
	}
	return nil
}

// build checks a package against its dependencies beside the source, if there is one. Unless they are to be included, a dependency
// that can't be had is only a warning: it may be pushed later.
func (o buildOptions) build(command *cobra.Command, source string, include bool) (*artifact.Graph, error) {
	stderr := command.ErrOrStderr()
	in, err := readInputs(o.files, o.schemas, command.InOrStdin())
	if err != nil {
		return nil, err
	}
	warnOf(stderr, in.warnings...)
	root, err := o.pack(in, stderr)
	if err != nil {
		return nil, err
	}
	alone := &artifact.Graph{Packages: []*artifact.Package{root}}
	graph := alone
	switch {
	case len(root.DependsOn) == 0:
	case source == "":
		warnOf(stderr, "the dependencies are neither checked nor included: give the package's repository by --source")
	default:
		if graph, err = o.registry.resolve(command.Context(), artifact.Request{Source: source, Root: root, Signatures: include}); err != nil && include {
			return nil, err
		} else if graph = cmp.Or(graph, alone); err != nil {
			warnOf(stderr, fmt.Sprintf("%s can't be installed yet: %v", root, err))
		}
	}
	if err := in.useKindsOf(graph.Packages[:len(graph.Packages)-1]); err != nil {
		return nil, err
	}
	problems := in.checkPackage(graph)
	report(stderr, problems)
	if !include {
		graph = alone
	}
	return graph, errorsIn(problems)
}

func isPackageHeader(d *document) bool { return d.Object.GetKind() == artifact.HeaderKind }

// pack only checks the header.
func (o buildOptions) pack(in *inputs, stderr io.Writer) (*artifact.Package, error) {
	headers := slices.DeleteFunc(slices.Clone(in.documents), func(d *document) bool { return !isPackageHeader(d) })
	if len(headers) == 0 {
		return nil, fmt.Errorf("no document has the kind %s. Add one such as:\n\n%s", artifact.HeaderKind, headerExample)
	} else if len(headers) > 1 {
		return nil, fmt.Errorf("%s:%d and %s:%d are both headers: a package has one", headers[0].File, headers[0].Line(""), headers[1].File, headers[1].Line(""))
	}
	if o.version != "" {
		if _, err := resolve.ParseVersion(strings.TrimPrefix(o.version, "v")); err != nil {
			return nil, fmt.Errorf("--version: %w", err)
		}
		if headers[0].Object.Object["spec"] == nil {
			delete(headers[0].Object.Object, "spec")
		}
		_ = unstructured.SetNestedField(headers[0].Object.Object, o.version, "spec", "version") // HeaderOf reports a spec that is no map
	}
	header, errs := artifact.HeaderOf(headers[0].Object)
	if problems := headers[0].problems(errs); len(problems) > 0 {
		report(stderr, problems)
		return nil, errorsIn(problems)
	}
	objects := slices.DeleteFunc(objectsOf(in.documents), func(object *unstructured.Unstructured) bool { return !artifact.Holds(object) })
	if len(objects)+len(header.DependsOn) == 0 {
		return nil, errors.New("the package would be empty: the files have no blueprint, Function, Operation or CustomResourceDefinition")
	}
	return artifact.Build(header, objects)
}
