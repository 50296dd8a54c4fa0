// Package datadir locks, copies and replaces the data directory of an etcd member.
package datadir

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	etcddir "go.etcd.io/etcd/server/v3/storage/datadir"
)

// replacedPrefix begins the names of the folders to which Replace moves data.
const replacedPrefix = "replaced-"

// Copy copies the data of a stopped member to another directory. It changes nothing in dir.
func Copy(dir, to string) error {
	if _, err := os.Stat(etcddir.ToBackendFileName(dir)); err != nil {
		return fmt.Errorf("no data of krop can be read in %s; check --data-dir, and run the command as krop's user: %w", dir, err)
	}
	release, err := lockExisting(dir)
	if err != nil {
		return err
	}
	defer release()
	if err := os.CopyFS(etcddir.ToMemberDir(to), os.DirFS(etcddir.ToMemberDir(dir))); err != nil {
		return fmt.Errorf("copying the data directory: %w", err)
	}
	return nil
}

// Replace moves the data of another directory on the same volume into dir. If dir has data, that is first moved to a new folder in dir,
// which is returned.
func Replace(dir, with string) (movedTo string, err error) {
	lock, err := Lock(dir)
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }()
	if hasData(dir) {
		if movedTo, err = os.MkdirTemp(dir, replacedPrefix+time.Now().UTC().Format("20060102T150405Z")+"-"); err != nil {
			return "", err
		}
		if err := move(dir, movedTo); err != nil {
			return "", err
		}
	}
	return movedTo, move(with, dir)
}

// CheckComplete fails if Replace was interrupted between its two steps. The directory would pass for an empty one then.
func CheckComplete(dir string) error {
	if replaced := matching(dir, replacedPrefix+"*"); len(replaced) > 0 && !hasData(dir) {
		return fmt.Errorf("a restore has moved the data to %s and was interrupted: run krop restore again", replaced[len(replaced)-1])
	}
	return nil
}

func hasData(dir string) bool { return fileutil.Exist(etcddir.ToMemberDir(dir)) }

func move(from, to string) error {
	if err := os.Rename(etcddir.ToMemberDir(from), etcddir.ToMemberDir(to)); err != nil {
		return err
	}
	return Sync(to)
}

// Sync makes the names in a directory survive a crash of the machine.
func Sync(dir string) error {
	opened, err := fileutil.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(fileutil.Fsync(opened), opened.Close())
}
