package main

import (
	"github.com/spf13/cobra"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	cliflag "k8s.io/component-base/cli/flag"
	logsapi "k8s.io/component-base/logs/api/v1"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/apiserver"
)

// helpColumns is how wide help is printed: what most terminals and web pages show unwrapped.
const helpColumns = 110

func newServeCommand() *cobra.Command {
	options := apiserver.NewOptions()
	command := &cobra.Command{
		Use:   "serve",
		Short: "Run the server for blueprints and their APIs",
		Long: `Run the server for blueprints and their APIs.

The shards of kcp reach krop over TLS, at --external-url. krop stores objects in an embedded etcd below
--data-dir, or in the etcd cluster of --etcd-servers.`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if err := utilerrors.NewAggregate(server.Validate(options)); err != nil {
				return err
			}
			if err := logsapi.ValidateAndApply(options.Logs, nil); err != nil {
				return err
			}
			tuneCollector(command.Context())
			return server.Run(command.Context(), server.OwnKinds(), options)
		},
	}
	groups := cliflag.NamedFlagSets{}
	options.AddFlags(&groups)
	for _, group := range groups.FlagSets {
		command.Flags().AddFlagSet(group)
	}
	cliflag.SetUsageAndHelpFunc(command, groups, helpColumns)
	return command
}
