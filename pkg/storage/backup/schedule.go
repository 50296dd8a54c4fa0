package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// checkPeriod is how late a backup may be. It also delays the first one, since a start needs the most memory, and a krop that
	// crashes at once should replace no backup.
	checkPeriod = time.Minute
	// maxRetryPause bounds the growing pause after failures. With a full volume, each attempt may read most of etcd in vain.
	maxRetryPause = 15 * time.Minute
	// saveTimeout ends a snapshot that hangs. It is enough for the embedded etcd's quota at 5 MiB/s.
	saveTimeout = 30 * time.Minute
	// maxClockSkew is how far the clock of another replica may be ahead.
	maxClockSkew = 5 * time.Minute

	lockName = ".krop-backup.lock"
)

var errStorageReplaced = errors.New("etcd no longer has the storage that krop has started with: restore it, or restart krop")

// Schedule saves a running server's storage to a folder. The names of the files are its only state, so a restart neither delays nor
// repeats a backup, and replicas that share the folder take each backup once.
type Schedule struct {
	// Dir is created if absent.
	Dir string
	// Interval is at least a second, which is the precision of the names.
	Interval time.Duration
	// Keep is how many backups of this storage stay; at least 1.
	Keep int

	From clientv3.Maintenance
	// Prefix is that of krop's keys, and Storage the id that is stored below it.
	Prefix, Storage string
}

// Run takes backups until ctx ends. Failures are logged and tried again: they never stop the server.
func (s Schedule) Run(ctx context.Context) {
	registerMetrics()
	plannedInterval.Set(s.Interval.Seconds())
	s.report(time.Now())
	period := min(checkPeriod, s.Interval)
	for pause := period; concurrent.Sleep(ctx, pause) == nil; {
		err := s.takeIfDue(ctx, time.Now())
		s.report(time.Now())
		if err == nil || ctx.Err() != nil {
			pause = period
			continue
		}
		failures.Inc()
		klog.FromContext(ctx).Error(err, "scheduled backup failed", "path", s.Dir)
		pause = min(2*pause, maxRetryPause, s.Interval)
	}
}

// report goes by the folder, so it notices deleted files and those of other replicas.
func (s Schedule) report(now time.Time) {
	own, err := s.own(now)
	if err != nil || len(own) == 0 { // takeIfDue returns that error too
		lastSuccess.Set(0)
		return
	}
	lastSuccess.Set(float64(own[len(own)-1].Taken.Unix()))
}

// own lists the backups that the schedule counts and may delete. Those of another storage may be the only copy of a lost volume. One
// from the future shows a wrong clock, and would suspend both the backups and their alert.
func (s Schedule) own(now time.Time) ([]File, error) {
	files, err := List(s.Dir)
	return slices.DeleteFunc(files, func(file File) bool {
		return file.Storage != s.Storage || file.Taken.After(now.Add(maxClockSkew))
	}), err
}

func (s Schedule) takeIfDue(ctx context.Context, now time.Time) error {
	if err := os.MkdirAll(s.Dir, fileutil.PrivateDirMode); err != nil {
		return err
	}
	lock, err := fileutil.TryLockFile(filepath.Join(s.Dir, lockName), os.O_RDWR|os.O_CREATE, fileutil.PrivateFileMode)
	if errors.Is(err, fileutil.ErrLocked) { // by another replica
		return nil
	}
	if err != nil {
		return fmt.Errorf("locking the folder: %w", err)
	}
	defer func() { _ = lock.Close() }()
	earlier, err := s.own(now)
	if err != nil {
		return err
	}
	if len(earlier) > 0 && now.Sub(earlier[len(earlier)-1].Taken) < s.Interval {
		return nil
	}
	notRemoved := removePartial(s.Dir) // no reason to go without a backup
	if err := s.take(ctx, now); err != nil {
		return errors.Join(err, notRemoved)
	}
	// A newer backup of the same storage is now verified and on the disk. It is one of those to keep.
	surplus := max(0, len(earlier)+1-s.Keep)
	for _, file := range earlier[:surplus] {
		notRemoved = errors.Join(notRemoved, os.Remove(file.Path))
	}
	return notRemoved
}

func (s Schedule) take(ctx context.Context, now time.Time) error {
	// A member of etcd that is cut off from the others would give outdated data.
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), saveTimeout)
	defer cancel()
	file := filepath.Join(s.Dir, nameOf(now, s.Storage))
	if err := saveChecked(ctx, s.From, file, s.checkStorage); err != nil {
		return err
	}
	klog.FromContext(ctx).Info("backup saved", "path", file)
	return nil
}

// checkStorage reads a snapshot as a restore does. An etcd cluster can lose its data while krop runs, and snapshots of what is left
// must not replace the good ones.
func (s Schedule) checkStorage(snapshot string) error {
	found, err := readContents(snapshot, s.Prefix)
	if err == nil && found.installation != s.Storage {
		return errStorageReplaced
	}
	return err
}
