package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/commands/migrate"
)

func newMigrateCommand() *cobra.Command {
	options, config, host := setupOptions{}, migrate.Config{}, ""
	command := &cobra.Command{
		Use:   "migrate",
		Short: "Move a provider's blueprints and instances from krop-controller",
		Long: `Move the blueprints of a workspace and all their instances from krop-controller to krop, as an admin of the
workspace. Children keep their names and UIDs, and consumers keep their bindings. Instances get new UIDs.

Without --apply, the command only shows its plan, and what you, consumers and kcp's administrator have to do.
If it is interrupted, run it again with the same file.`,
		Example: `  krop migrate --host-kubeconfig host.kubeconfig

  # When krop-controller is stopped
  krop migrate --host-kubeconfig host.kubeconfig --apply`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) (err error) {
			config.SetupConfig, config.Patience, config.Out = options.SetupConfig, options.timeout, command.OutOrStdout()
			config.Warn = func(problem error) { fmt.Fprintln(command.ErrOrStderr(), "Warning:", problem) }
			if config.REST, err = loadKubeconfig(options.kubeconfig); err != nil {
				return err
			}
			if host != "" {
				if config.Host, err = loadKubeconfig(host); err != nil {
					return err
				}
			}
			return migrate.Run(command.Context(), config)
		},
	}
	flags := command.Flags()
	options.addFlags(flags)
	flags.StringVar(&host, "host-kubeconfig", "", "kubeconfig that may list and update the children on the host")
	flags.StringVar(&config.File, "file", "krop-migration.json", "file that saves the original objects and the progress")
	flags.BoolVar(&config.Apply, "apply", false, "carry out the plan")
	flags.BoolVar(&config.AcceptChanges, "accept-changes", false, "migrate even if the plan lists changes")
	return command
}
