package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/pkg/apiserver"
)

func newIdleCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "idle",
		Short: "Keep a container running while krop is stopped",
		Long: `Do nothing until the process is stopped. krop's image has no shell, so this keeps a container running in which
you can run krop backup, krop restore and krop check on stopped data. The chart runs it with maintenance=true.

The command takes all flags of krop serve, and uses none.`,
		GroupID: "administrators",
		Args:    cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if _, err := fmt.Fprintln(command.OutOrStdout(), "krop is stopped for maintenance."); err != nil {
				return err
			}
			<-command.Context().Done()
			return nil
		},
	}
	acceptServeFlags(command, apiserver.NewOptions())
	return command
}
