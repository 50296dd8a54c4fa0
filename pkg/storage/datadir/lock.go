package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	etcddir "go.etcd.io/etcd/server/v3/storage/datadir"
)

const lockName = "lock"

// Lock keeps other krops out of the directory until the file is closed. It fails if the directory is in use.
func Lock(dir string) (*fileutil.LockedFile, error) {
	return lockFile(dir, filepath.Join(dir, lockName), os.O_CREATE)
}

// CheckUnused fails if a krop or an etcd runs on the directory. It creates nothing.
func CheckUnused(dir string) error {
	release, err := lockExisting(dir)
	if err == nil {
		release()
	}
	return err
}

// lockExisting takes krop's lock, and those that every etcd holds on its log. It skips files that are absent or on a read-only volume.
func lockExisting(dir string) (release func(), err error) {
	var held []*fileutil.LockedFile
	release = func() {
		for _, lock := range held {
			_ = lock.Close()
		}
	}
	for _, name := range append([]string{filepath.Join(dir, lockName)}, matching(etcddir.ToWALDir(dir), "*.wal")...) {
		switch lock, err := lockFile(dir, name, 0); {
		case err == nil:
			held = append(held, lock)
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EROFS):
			release()
			return nil, err
		}
	}
	return release, nil
}

func lockFile(dir, name string, flag int) (*fileutil.LockedFile, error) {
	lock, err := fileutil.TryLockFile(name, os.O_RDWR|flag, fileutil.PrivateFileMode)
	if errors.Is(err, fileutil.ErrLocked) {
		return nil, fmt.Errorf("the data directory %s is in use by another process", dir)
	}
	if err != nil {
		return nil, fmt.Errorf("locking the data directory: %w", err)
	}
	return lock, nil
}

// matching is filepath.Glob for a directory whose own name is no pattern.
func matching(dir, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a malformed pattern
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}
