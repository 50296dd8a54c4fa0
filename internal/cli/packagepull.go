package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/internal/manifest/builtin"
)

// pullOptions are those of the commands that read a finished package.
type pullOptions struct {
	version, keyFile string
	registry         registryOptions
}

func (o *pullOptions) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&o.version, "version", "", "A range such as ^1.2. The default is the highest version that is no prerelease.")
	flags.StringVar(&o.keyFile, "key", "", "File with a public key of cosign, which must have signed the package and all its dependencies.")
	o.registry.addTo(flags)
}

func (o registryOptions) resolve(ctx context.Context, request artifact.Request) (*artifact.Graph, error) {
	client, err := o.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	graph, err := client.Resolve(ctx, request)
	return graph, withRegistryHint(err)
}

func (o pullOptions) key() (*artifact.Key, error) {
	if o.keyFile == "" {
		return nil, nil
	}
	content, err := manifest.ReadFile(o.keyFile)
	if err != nil {
		return nil, err
	}
	return artifact.ParseKey(content)
}

// load reads a package from a registry, or from the layout if there is a file of that name.
func (o pullOptions) load(command *cobra.Command, reference string, signatures bool) (graph *artifact.Graph, err error) {
	key, err := o.key()
	if err != nil {
		return nil, fmt.Errorf("--key: %w", err)
	}
	repository, version := artifact.SplitReference(reference)
	_, absent := os.Stat(reference)
	switch {
	case o.version != "" && (version != "" || absent == nil):
		return nil, errors.New("--version is for a repository without a tag or digest")
	case absent == nil:
		if graph, err = artifact.ReadLayout(reference); err == nil {
			err = graph.Verify(key)
		}
	default:
		if _, err := artifact.NameOf(repository); err != nil {
			return nil, fmt.Errorf("this is neither a folder nor a repository: %w", err)
		}
		graph, err = o.registry.resolve(command.Context(), artifact.Request{Source: repository, Version: cmp.Or(version, o.version), Key: key, Signatures: signatures})
	}
	if err != nil {
		return nil, err
	}
	warnOf(command.ErrOrStderr(), graph.Warnings...)
	return graph, nil
}

func newPackagePullCommand() *cobra.Command {
	var options pullOptions
	var layout string
	var onlyCRDs bool
	command := &cobra.Command{
		Use:   "pull (REPOSITORY[:VERSION|@DIGEST] | FOLDER)",
		Short: "Print a package with its dependencies, or save it as an OCI layout",
		Long: `Print the objects of a package and of its dependencies, in the order in which they can be applied. With --output, write the
packages and their signatures into an OCI layout instead, which krop package push uploads at a site without network.`,
		Example: `  krop package pull registry.example.com/team/database:1.2.0

  # Verify the highest version of a range, and save it
  krop package pull registry.example.com/team/database --version ^1.2 --key cosign.pub -o database.oci`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			graph, err := options.load(command, args[0], layout != "")
			if err != nil {
				return err
			}
			if layout != "" {
				return writeLayout(graph, layout, command.OutOrStdout(), command.ErrOrStderr())
			}
			return printObjectsOf(graph, onlyCRDs, command.OutOrStdout())
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	options.addTo(own)
	own.StringVarP(&layout, "output", "o", "", "Folder for an OCI layout.")
	own.BoolVar(&onlyCRDs, "crds", false, "Print only the CustomResourceDefinitions.")
	describe(command, own, nil)
	command.MarkFlagsMutuallyExclusive("output", "crds")
	return command
}

func printObjectsOf(graph *artifact.Graph, onlyCRDs bool, out io.Writer) error {
	for _, p := range graph.Packages {
		for _, object := range p.Objects {
			if onlyCRDs && !builtin.IsDefinition(object) {
				continue
			}
			fmt.Fprintf(out, "---\n# %s %s\n", p, p.Digest)
			if err := printYAML(out, object.Object); err != nil {
				return err
			}
		}
	}
	return nil
}

// inspectedPackage is an entry of krop package inspect -o json.
type inspectedPackage struct {
	artifact.Header
	Digest     string `json:"digest"`
	Bytes      int    `json:"bytes"`
	Signatures int    `json:"signatures"`
	// Verified says that --key has made one of the signatures.
	Verified bool     `json:"verified"`
	Objects  []string `json:"objects"`
}

func newPackageInspectCommand() *cobra.Command {
	var options pullOptions
	var format string
	command := &cobra.Command{
		Use:   "inspect (REPOSITORY[:VERSION|@DIGEST] | FOLDER)",
		Short: "Show the versions, digests, signatures and objects of a package and its dependencies",
		Long:  `Show a package in a registry or an OCI layout, after the dependencies that would be installed with it.`,
		Example: `  krop package inspect registry.example.com/team/database

  krop package inspect database.oci --key cosign.pub`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			if format != "" && format != "json" {
				return fmt.Errorf("--output: %q is not a format; use json", format)
			}
			graph, err := options.load(command, args[0], true)
			if err != nil {
				return err
			}
			packages := inspectPackages(graph, options.keyFile != "")
			if format == "json" {
				return printJSON(command.OutOrStdout(), packages)
			}
			return printPackages(command.OutOrStdout(), packages)
		},
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	options.addTo(own)
	own.StringVarP(&format, "output", "o", "", "Output format: json; text if empty.")
	describe(command, own, nil)
	return command
}

func inspectPackages(graph *artifact.Graph, verified bool) (packages []inspectedPackage) {
	for _, p := range graph.Packages {
		entry := inspectedPackage{Header: p.Header, Digest: p.Digest, Bytes: len(p.Layer), Signatures: p.Signatures(), Verified: verified, Objects: []string{}}
		for _, object := range p.Objects {
			entry.Objects = append(entry.Objects, object.GetKind()+"/"+object.GetName())
		}
		packages = append(packages, entry)
	}
	return packages
}

func printPackages(out io.Writer, packages []inspectedPackage) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	row := func(title string, values ...string) {
		for _, value := range values {
			fmt.Fprintf(table, "  %s\t%s\n", title, value)
			title = ""
		}
	}
	for i, p := range packages {
		if i > 0 {
			fmt.Fprintln(table)
		}
		fmt.Fprintln(table, p.Name, p.Version)
		if p.Description != "" {
			row("Description:", strings.Join(strings.Fields(p.Description), " "))
		}
		row("Digest:", p.Digest)
		row("Signatures:", p.signatures())
		var needs []string
		for _, r := range p.DependsOn {
			needs = append(needs, r.Name+" "+r.Version)
		}
		row("Depends on:", needs...)
		row("Objects:", p.Objects...)
	}
	return table.Flush()
}

func (p inspectedPackage) signatures() string {
	switch {
	case p.Verified:
		return fmt.Sprintf("%d, verified with the key", p.Signatures)
	case p.Signatures > 0:
		return fmt.Sprintf("%d, not verified: give --key", p.Signatures)
	default:
		return "none"
	}
}
