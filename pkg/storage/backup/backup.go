// Package backup saves and restores krop's storage. A backup is a snapshot of etcd, as etcdctl writes and etcdutl reads it.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	clientv3 "go.etcd.io/etcd/client/v3"

	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/storage/datadir"
)

// partialInfix is in the name of a backup that is still being written.
const partialInfix = ".part-"

// Write writes a backup of a running etcd, and verifies its checksum.
func Write(ctx context.Context, from clientv3.Maintenance, to io.Writer) error {
	answer, err := from.SnapshotWithVersion(ctx)
	if err != nil {
		return fmt.Errorf("asking etcd for a snapshot: %w", err)
	}
	defer answer.Snapshot.Close()
	return copyVerified(to, progress.Reader(ctx, "Saving the backup", answer.Snapshot))
}

// Save writes a backup to a file that only this user can read. An existing file is replaced only by a complete backup.
func Save(ctx context.Context, from clientv3.Maintenance, file string) error {
	return saveChecked(ctx, from, file, func(string) error { return nil })
}

// saveChecked is Save with a last check of the complete backup, before it gets its name.
func saveChecked(ctx context.Context, from clientv3.Maintenance, file string, check func(snapshot string) error) error {
	if info, err := os.Lstat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file: name a file, or - for standard output", file)
	}
	partial, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+partialInfix)
	if err != nil {
		return fmt.Errorf("creating the backup: %w", err)
	}
	defer func() { _ = os.Remove(partial.Name()) }()
	if err := errors.Join(Write(ctx, from, partial), partial.Sync(), partial.Close()); err != nil {
		return err
	}
	if err := check(partial.Name()); err != nil {
		return err
	}
	if err := os.Rename(partial.Name(), file); err != nil {
		return err
	}
	return datadir.Sync(filepath.Dir(file))
}
