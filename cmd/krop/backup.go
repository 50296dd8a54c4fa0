package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/cli"
	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/storage/backup"
	"go.opendefense.cloud/krop/pkg/storage/storageformat"
)

// standardStream stands for standard input or output in place of a file.
const standardStream = "-"

func newBackupCommand() *cobra.Command {
	options := apiserver.NewOptions()
	var list bool
	command := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save krop's storage to a file",
		Long: `Save a snapshot of krop's etcd to FILE, or to standard output if FILE is -. krop may be running.

The file has the objects of all tenants, and only you can read it. Encrypted objects stay encrypted.
If FILE exists, it is replaced once the new backup is complete and verified. The command refuses to replace a backup
of another storage. With -, redirect to a new file: the shell empties an existing one before the backup begins.

The command takes all flags of krop serve, and uses those below. With an embedded etcd, run it on krop's machine
and as krop's user. If krop is stopped, the command copies the data directory to $TMPDIR.

With --backup-dir, krop serve takes backups on a schedule. --list shows them.`,
		Args: func(command *cobra.Command, args []string) error {
			if list {
				return nil // an error from here would become "expects FILE"
			}
			return cobra.ExactArgs(1)(command, args)
		},
		RunE: func(command *cobra.Command, args []string) error {
			if list {
				return listBackups(options.BackupDir, args, command.OutOrStdout())
			}
			return saveBackup(command.Context(), options.Etcd, args[0], command.OutOrStdout(), command.ErrOrStderr())
		},
	}
	command.Flags().BoolVar(&list, "list", false, "Save nothing, and list the scheduled backups in --backup-dir, the oldest first.")
	acceptServeFlags(command, options, "storage")
	return command
}

func saveBackup(ctx context.Context, options apiserver.Etcd, file string, out, warnings io.Writer) error {
	if file == standardStream && cli.IsTerminal(out) {
		return errors.New("a terminal would damage the backup: redirect the output, and run kubectl exec without -t")
	}
	options.EncryptionConfig = "" // nothing is decrypted
	storage, err := server.ReadStorage(ctx, options)
	if err != nil {
		return fmt.Errorf("storage: %w", err)
	}
	defer storage.Close()
	marker, err := storage.Client().KV.Get(ctx, storage.Prefix()+storageformat.Key)
	if err != nil {
		return fmt.Errorf("storage: %w", err)
	}
	if marker.Count == 0 {
		return fmt.Errorf("this etcd has no data of krop below %s: use the flags of krop serve", storage.Prefix())
	}
	if file == standardStream {
		return backup.Write(ctx, storage.Client(), out)
	}
	if err := backup.CheckReplaceable(ctx, storage.Client().KV, storage.Prefix(), file); err != nil {
		return err
	}
	former, absent := os.Lstat(file)
	if err := backup.Save(ctx, storage.Client(), file); err != nil {
		return err
	}
	if absent == nil && former.Size() > 0 {
		_, _ = fmt.Fprintf(warnings, "Warning: replaced the file %s of %s.\n", file, former.ModTime().Format(time.RFC3339)) // the backup is saved
	}
	_, err = fmt.Fprintf(out, "Saved the backup to %s.\n", file)
	return err
}
