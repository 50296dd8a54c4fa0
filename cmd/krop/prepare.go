package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/install/offer"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func newPrepareCommand() *cobra.Command {
	options := setupOptions{}
	var groups []string
	command := &cobra.Command{
		Use:   "prepare",
		Short: "Prepare a provider's workspace for blueprints",
		Long: `Prepare the workspace of your kubeconfig for blueprints. You must be an admin of the workspace.

The command binds krop's kinds, grants krop's user its rights, and tells kcp where krop serves your APIs.
It is safe to run again. To see what it applies, run krop manifests provider.

The ClusterRole krop-child-kinds lists the kinds that blueprints may create in the workspace. You can edit it:
the command never overwrites it.

With --offer-to, a group may find the workspace's blueprints with krop catalog and bind them, also those that you
publish later. The group then sees all APIExports of the workspace, but no blueprint. A later run takes nothing
away: to withdraw the offer, delete the group's ClusterRoleBinding.`,
		Example: `  krop prepare
  krop prepare --offer-to developers`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if slices.ContainsFunc(groups, func(group string) bool { return strings.TrimSpace(group) == "" }) {
				return errors.New("--offer-to needs the name of a group, such as system:authenticated for all users")
			}
			return options.run(command, func(ctx context.Context, config kcp.SetupConfig) error {
				if err := kcp.Prepare(ctx, config); err != nil || len(groups) == 0 {
					return err
				}
				if err := offer.To(ctx, config.REST, groups, config.Report); err != nil {
					return err
				}
				for _, group := range groups {
					fmt.Fprintf(command.OutOrStdout(), "\nThe group %q may bind the blueprints of this workspace, also future ones.\n"+
						"All APIExports here are visible to it, also those that krop has not published.\n"+
						"To withdraw the offer: kubectl delete clusterrolebinding %s\n", group, offer.BindingName(group))
				}
				return nil
			})
		},
	}
	options.addFlags(command.Flags())
	// No StringSlice: the names of LDAP's groups have commas.
	command.Flags().StringArrayVar(&groups, "offer-to", nil, "group whose members may list and bind the workspace's blueprints; can be repeated")
	return command
}
