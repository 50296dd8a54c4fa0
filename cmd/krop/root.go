package main

import (
	"errors"

	"github.com/spf13/cobra"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"go.opendefense.cloud/krop/internal/cli"
)

func newRootCommand() *cobra.Command {
	command := &cobra.Command{
		Use:           "krop",
		Short:         "Serve composed APIs inside kcp",
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	command.AddCommand(newBootstrapCommand(), newCheckCommand(), newPrepareCommand(), newMigrateCommand(), newServeCommand(), newVersionCommand())
	command.AddCommand(newBackupCommand(), newRestoreCommand(), newCertificatesCommand(), newManifestsCommand())
	command.AddCommand(newAgentCommand(), newIdleCommand())
	cli.AddTo(command)
	groupByRole(command)
	explainArguments(command)
	showProgress(command, "")
	return command
}

// problemsIn takes an error apart, so that each problem gets a line of its own.
func problemsIn(err error) []error {
	if all := utilerrors.Aggregate(nil); errors.As(err, &all) {
		return utilerrors.Flatten(all).Errors()
	}
	return []error{err}
}
