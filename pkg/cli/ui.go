package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"go.opendefense.cloud/krop/pkg/ui"
)

func newUICommand(flags *genericclioptions.ConfigFlags) *cobra.Command {
	port := 0
	command := &cobra.Command{
		Use:   "ui",
		Short: "Show instances, blueprints and operations on a page in your browser",
		Long: `Show the instances and blueprints of your workspace in your browser: their health, their children, and what they
wait for. Providers also see Operations and their runs. The page updates itself, and is read-only.

The command serves the page on this machine only, until you press Ctrl-C. Do not share the address: it gives
access to the page with the rights of your kubeconfig.`,
		Example: `  # Show the workspace of your kubeconfig
  krop ui

  # List only the instances of one namespace
  krop ui -n staging`,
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
			server, err := ui.Listen(ui.Config{REST: client, Namespace: *flags.Namespace, Port: port, ExportOf: reader.exportOf})
			if err != nil {
				return err
			}
			fmt.Fprintf(command.OutOrStdout(), "Open %s\n", server.URL())
			return server.Serve(command.Context())
		},
	}
	own := pflag.NewFlagSet("ui", pflag.ContinueOnError)
	own.IntVar(&port, "port", port, "Port to listen on. 0 means a free one.")
	describe(command, own, flags)
	return command
}
