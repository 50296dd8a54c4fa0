package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"go.opendefense.cloud/krop/internal/ui"
)

func newUICommand(flags *genericclioptions.ConfigFlags) *cobra.Command {
	var config ui.Config
	command := &cobra.Command{
		Use:   "ui",
		Short: "Show instances, blueprints and operations on a page in your browser",
		Long: `Show the instances and blueprints of your workspace in your browser: their health, their children, and what they
wait for. Providers also see Operations and their runs. The page updates itself.

The catalogue shows what providers offer. With --allow-writes, you can bind an offering there, and order and edit
instances in a form. Without it, the page is read-only.

The command serves the page on this machine only, until you press Ctrl-C. Do not share the address: it gives
access to the page with the rights of your kubeconfig.`,
		Example: `  # Show the workspace of your kubeconfig
  krop ui

  # List only the instances of one namespace
  krop ui -n staging

  # Bind and order what a provider offers
  krop ui --catalog root:provider --allow-writes`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			client, err := flags.ToRESTConfig()
			if err != nil {
				return err
			}
			reader, err := newInstanceReader(flags)
			if err != nil {
				return err
			}
			if config.DefaultNamespace, _, err = flags.ToRawKubeConfigLoader().Namespace(); err != nil {
				return err
			}
			config.REST, config.Namespace, config.ExportOf = client, *flags.Namespace, reader.exportOf
			server, err := ui.Listen(config)
			if err != nil {
				return err
			}
			fmt.Fprintf(command.OutOrStdout(), "Open %s\n", server.URL())
			return server.Serve(command.Context())
		},
	}
	own := pflag.NewFlagSet("ui", pflag.ContinueOnError)
	own.IntVar(&config.Port, "port", 0, "Port to listen on. 0 means a free one.")
	own.StringSliceVar(&config.Catalogs, "catalog", nil, "Providers' workspaces to list in the catalogue, beside those that you have bindings to.")
	own.BoolVar(&config.AllowWrites, "allow-writes", false, "Let the page bind offerings, and order and edit instances.")
	describe(command, own, flags)
	return command
}
