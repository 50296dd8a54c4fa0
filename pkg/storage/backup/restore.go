package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/storage/datadir"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// fallbackBump is how far the revision is raised if the clock is behind it: ten days of a thousand writes a second.
const fallbackBump = 1_000_000_000

// Target is a stopped etcd with a single member.
type Target struct {
	// Dir is etcd's data directory. It is created if absent.
	Dir string
	// Prefix of krop's keys; empty for etcd.DefaultPrefix.
	Prefix string
	// Name and PeerURL of the member; empty for the embedded etcd.
	Name, PeerURL string
}

func (t Target) prefix() string { return path.Join("/", cmp.Or(t.Prefix, etcd.DefaultPrefix)) }

// Restore replaces the target's data by a backup, and returns the folder to which it has moved the former data, if there was any.
// It changes nothing if the backup is damaged or of a newer format, or if the directory is in use. The data keeps its format, so
// the krop that wrote it can use it again.
func Restore(ctx context.Context, from io.Reader, to Target) (movedTo string, err error) {
	if err := datadir.CheckUnused(to.Dir); err != nil {
		return "", err
	}
	staging, cleanUp, err := makeStaging(to.Dir)
	if err != nil {
		return "", fmt.Errorf("writing to the data directory: %w", err)
	}
	defer cleanUp()
	file, restored := filepath.Join(staging, "backup"), filepath.Join(staging, "data")
	if err := receive(progress.Reader(ctx, "Reading the backup", from), file); err != nil {
		return "", err
	}
	progress.Step(ctx, "Building the data directory")
	if err := unpack(file, restored, to); err != nil {
		return "", err
	}
	if err := ctx.Err(); err != nil {
		return "", err
	}
	return datadir.Replace(to.Dir, restored)
}

// makeStaging creates a folder in dir, which may be the only writable place. cleanUp removes it, and the parents that were created for it
// if they are empty.
func makeStaging(dir string) (staging string, cleanUp func(), err error) {
	var created []string
	for at := filepath.Clean(dir); !fileutil.Exist(at) && at != filepath.Dir(at); at = filepath.Dir(at) {
		created = append(created, at)
	}
	if err := os.MkdirAll(dir, fileutil.PrivateDirMode); err != nil {
		return "", nil, err
	}
	staging, err = os.MkdirTemp(dir, "restoring-")
	return staging, func() {
		_ = os.RemoveAll(staging)
		for _, parent := range created {
			_ = os.Remove(parent)
		}
	}, err
}

func receive(from io.Reader, file string) error {
	created, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileutil.PrivateFileMode)
	if err != nil {
		return err
	}
	return errors.Join(copyVerified(created, from), created.Close())
}

// unpack creates a data directory for the target from a snapshot.
func unpack(file, dir string, to Target) error {
	found, err := readContents(file, to.prefix())
	if err != nil {
		return err
	}
	if err := found.usableAt(to); err != nil {
		return err
	}
	name, peer := cmp.Or(to.Name, etcd.MemberName), cmp.Or(to.PeerURL, embed.DefaultInitialAdvertisePeerURLs)
	err = snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: file, OutputDataDir: dir,
		Name: name, PeerURLs: []string{peer}, InitialCluster: name + "=" + peer, InitialClusterToken: embed.NewConfig().InitialClusterToken,
		RevisionBump: bump(found.revision, time.Now()), MarkCompacted: true,
	})
	if err != nil {
		return fmt.Errorf("restoring the snapshot: %w", err)
	}
	return nil
}

// bump raises the revision above all that clients have seen, so that their watches get 410. A fixed amount would repeat the revisions
// of an earlier restore of the same file. So the new revision is the time in microseconds, which grows faster than etcd can write.
func bump(revision int64, now time.Time) uint64 {
	if ahead := now.UnixMicro() - revision; ahead > 0 {
		return uint64(ahead)
	}
	return fallbackBump
}
