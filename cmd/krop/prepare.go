package main

import (
	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/pkg/kcp"
)

func newPrepareCommand() *cobra.Command {
	options := setupOptions{}
	command := &cobra.Command{
		Use:   "prepare",
		Short: "Prepare a provider's workspace for blueprints",
		Long: `Prepare the workspace of your kubeconfig for blueprints. You must be an admin of the workspace.

The command binds krop's kinds, grants krop's user its rights, and tells kcp where krop serves your APIs.
It is safe to run again. To see what it applies, run krop manifests provider.

The ClusterRole krop-child-kinds lists the kinds that blueprints may create in the workspace. You can edit it:
the command never overwrites it.`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return options.run(command, kcp.Prepare)
		},
	}
	options.addFlags(command.Flags())
	return command
}
