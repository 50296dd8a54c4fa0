package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/internal/manifest"
)

func newPackageCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "package",
		Short: "Build, push, pull and inspect packages",
		Long: `Build, push, pull and inspect packages. A package bundles blueprints, Functions, Operations and
CustomResourceDefinitions under one version, in an OCI registry.

A package's repository ends in its name, as in registry.example.com/team/database. Its dependencies are in sibling
repositories, such as registry.example.com/team/network. The commands use the credentials of docker login.`,
		Example: `  krop package push registry.example.com/team/database -f database/`,
	}
	command.AddCommand(newPackageBuildCommand(), newPackagePushCommand(), newPackagePullCommand(), newPackageInspectCommand())
	return command
}

// registryOptions say how to reach registries.
type registryOptions struct {
	caFile    string
	plainHTTP bool
}

func (o *registryOptions) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&o.caFile, "ca-file", "", "File with the authority of the registry's certificate, if the system doesn't trust it.")
	flags.BoolVar(&o.plainHTTP, "plain-http", false, "Allow a registry without TLS, and send it your credentials in the clear.")
}

func (o registryOptions) client() (_ *artifact.Client, err error) {
	options := artifact.Options{Keychain: artifact.UserKeychain(), PlainHTTP: o.plainHTTP}
	if o.caFile != "" {
		if options.CA, err = manifest.ReadFile(o.caFile); err != nil {
			return nil, fmt.Errorf("--ca-file: %w", err)
		}
	}
	return artifact.NewClient(options)
}

// withRegistryHint adds what helps on the command line.
func withRegistryHint(err error) error {
	switch {
	case errors.Is(err, artifact.ErrDenied):
		return fmt.Errorf("%w. krop uses the credentials of docker login", err)
	case errors.Is(err, artifact.ErrUntrusted):
		return fmt.Errorf("%w. Give its authority by --ca-file", err)
	case errors.Is(err, artifact.ErrPlaintext):
		return fmt.Errorf("%w. --plain-http allows that", err)
	case errors.Is(err, artifact.ErrExists):
		return fmt.Errorf("%w. Raise the version, or replace it by --force", err)
	default:
		return err
	}
}

func warnOf(stderr io.Writer, warnings ...string) {
	for _, warning := range warnings {
		fmt.Fprintln(stderr, "Warning:", warning)
	}
}

// writeLayout prints each package with its digest.
func writeLayout(graph *artifact.Graph, dir string, out, stderr io.Writer) error {
	if err := graph.WriteLayout(dir); err != nil {
		return err
	}
	for _, p := range graph.Packages {
		fmt.Fprintln(out, p, p.Digest)
		for _, object := range p.Objects {
			if image, _, _ := unstructured.NestedString(object.Object, "spec", "image"); isFunction(object) && image != "" {
				warnOf(stderr, fmt.Sprintf("the layout doesn't have the image of the Function %q: hosts pull %q", object.GetName(), image))
			}
		}
	}
	return nil
}
