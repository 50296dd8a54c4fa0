package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/storage/backup"
)

func newRestoreCommand() *cobra.Command {
	options := apiserver.NewOptions()
	command := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore the data directory from a backup",
		Long: `Restore the embedded etcd in --data-dir from FILE, or from standard input if FILE is -. Stop krop first, and
run the command as krop's user.

Existing data is moved aside. Nothing is changed if the file is damaged, if a newer krop has written its data, or
if the directory is in use.

The command takes all flags of krop serve, and uses --data-dir and --etcd-prefix.`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			from := command.InOrStdin()
			if args[0] != standardStream {
				file, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer func() { _ = file.Close() }()
				from = file
			}
			return restoreBackup(command.Context(), options.Etcd, from, command.OutOrStdout())
		},
	}
	acceptServeFlags(command, options, "storage")
	return command
}

func restoreBackup(ctx context.Context, options apiserver.Etcd, from io.Reader, out io.Writer) error {
	if len(options.Servers) > 0 {
		return errors.New("krop restores only its embedded etcd: for a cluster, run etcdutl snapshot restore with --bump-revision and --mark-compacted")
	}
	if err := errors.Join(options.Validate()...); err != nil {
		return err
	}
	movedTo, err := backup.Restore(ctx, from, backup.Target{Dir: server.EmbeddedDir(options), Prefix: options.Prefix})
	if movedTo != "" {
		fmt.Fprintf(out, "Moved the former data to %s. Delete it when you no longer need it.\n", movedTo)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "Restored %s. Run krop check to see what has changed since the backup, then start krop.\n", options.DataDir)
	return err
}
