package main

import (
	"bytes"
	"crypto/sha256"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/storage/backup"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/storage/storageformat"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

func TestRestoreBringsBackTheBackupAndExpiresWatches(t *testing.T) {
	options, file := apiserver.Etcd{DataDir: t.TempDir()}, filepath.Join(t.TempDir(), "backup")
	running := openedStorage(t, options)
	installation := running.Installation
	putKey(t, running, "/value", "saved")
	kropSucceeds(t, nil, "backup", file, "--data-dir", options.DataDir, "--secure-port=1")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || len(filesIn(t, filepath.Dir(file))) != 2 {
		t.Errorf("the backup is not one private file: %v, %v", info, err)
	}
	for range 2 {
		seen := putKey(t, running, "/value", "later")
		running.Close()
		former := filesIn(t, filepath.Join(server.EmbeddedDir(options), "member"))
		said := kropSucceeds(t, nil, "restore", file, "--data-dir", options.DataDir, "--secure-port=1")
		movedTo, _, _ := strings.Cut(strings.TrimPrefix(string(said), "Moved the former data to "), ". ")
		if !maps.Equal(former, filesIn(t, filepath.Join(movedTo, "member"))) {
			t.Error("the former data has changed")
		}
		running = openedStorage(t, options)
		if got := keyOf(t, running, "/value"); got != "saved" || running.Installation != installation {
			t.Errorf("restored: %q of installation %s", got, running.Installation)
		}
		watchIsExpired(t, running, seen)
	}
}

func watchIsExpired(t *testing.T, s *server.Storage, revision int64) {
	t.Helper()
	store := blueprintStore(t, s)
	defer store.Destroy()
	watched, err := store.Main.Watch(etcd.WithCluster(t.Context(), etcd.Wildcard), &metainternalversion.ListOptions{ResourceVersion: strconv.FormatInt(revision, 10)})
	succeeds(t, err)
	defer watched.Stop()
	select {
	case event := <-watched.ResultChan():
		if !apierrors.IsResourceExpired(apierrors.FromObject(event.Object)) {
			t.Errorf("an old watch gets %v", event)
		}
	case <-time.After(wait.ForeverTestTimeout):
		t.Error("an old watch stays silent")
	}
}

func TestWrongUseOfScheduledBackupsIsExplained(t *testing.T) {
	dir := "--backup-dir=" + t.TempDir()
	for want, args := range map[string][]string{
		"needs --backup-dir":      {"backup", "--list"},
		"takes no FILE":           {"backup", "--list", "krop.db", dir},
		"has no scheduled backup": {"backup", "--list", dir},
		"no such file":            {"backup", "--list", dir + "/absent"},
		"--backup-keep is 0":      {"serve", "--backup-keep=0", dir},
		"--backup-interval is 0s": {"serve", "--backup-interval=0", dir},
	} {
		_, err := runKrop(t, nil, args...)
		failsWith(t, err, want)
	}
}

func TestRefusedRestoreChangesNothing(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, "data")
	running := openedStorage(t, apiserver.Etcd{DataDir: dir})
	good := kropSucceeds(t, nil, "backup", "-", "--data-dir", dir)
	putKey(t, running, storageformat.Key, storageformat.Marker{Format: storageformat.Current + 1}.String())
	newer := kropSucceeds(t, nil, "backup", "-", "--data-dir", dir)
	_, err := runKrop(t, good, "restore", "-", "--data-dir", dir)
	failsWith(t, err, "in use")
	running.Close()

	flipped, ofNothing := slices.Clone(good), sha256.Sum256(nil)
	flipped[len(flipped)/2] ^= 1
	before := filesIn(t, root)
	for name, test := range map[string]struct {
		file  []byte
		flags []string
		want  string
	}{
		"empty":           {want: "damaged"},
		"cut":             {file: good[:len(good)/2], want: "damaged"},
		"one bit":         {file: flipped, want: "damaged"},
		"only a checksum": {file: ofNothing[:], want: "damaged"},
		"newer":           {file: newer, want: "start the newer krop"},
		"another prefix":  {file: good, flags: []string{"--etcd-prefix=/other"}, want: "no data of krop below /other"},
		"a cluster":       {file: good, flags: []string{"--etcd-servers=http://etcd.invalid"}, want: "etcdutl"},
	} {
		for _, to := range []string{dir, filepath.Join(root, "absent")} {
			_, err := runKrop(t, test.file, append([]string{"restore", "-", "--data-dir", to}, test.flags...)...)
			failsWith(t, err, test.want)
			if !maps.Equal(before, filesIn(t, root)) {
				t.Fatalf("%s: %s has changed", name, to)
			}
		}
	}
}

func TestBackupOfAClusterRestoresAMemberOrAnEmbeddedEtcd(t *testing.T) {
	member := backup.Target{Dir: t.TempDir(), Prefix: "/other", Name: "default"}
	cluster, err := etcdtest.Start(t.Context(), member.Dir)
	succeeds(t, err)
	running := openedStorage(t, apiserver.Etcd{Servers: []string{etcdtest.URL(cluster)}, Prefix: "/other"})
	_, err = runKrop(t, nil, "backup", "-", "--etcd-servers", etcdtest.URL(cluster))
	failsWith(t, err, "no data of krop below /krop")
	saved := kropSucceeds(t, nil, "backup", "-", "--etcd-servers", etcdtest.URL(cluster), "--etcd-prefix=/other")
	_, err = backup.Restore(t.Context(), bytes.NewReader(saved), member)
	failsWith(t, err, "in use")
	running.Close()
	cluster.Close()

	_, err = backup.Restore(t.Context(), bytes.NewReader(saved), member)
	succeeds(t, err)
	dir := filepath.Join(t.TempDir(), "new")
	kropSucceeds(t, saved, "restore", "-", "--data-dir", dir, "--etcd-prefix=other")
	for _, options := range []apiserver.Etcd{{DataDir: dir}, clusterIn(t, member.Dir)} {
		options.Prefix = "/other"
		if got := openedStorage(t, options).Installation; got != running.Installation {
			t.Errorf("%v has installation %s, want %s", options, got, running.Installation)
		}
	}
}

func TestBackupSaysThatItHasReplacedAFile(t *testing.T) {
	options, file := apiserver.Etcd{DataDir: t.TempDir()}, filepath.Join(t.TempDir(), "backup")
	openedStorage(t, options)
	for _, replaces := range []bool{false, true} {
		var out, warnings bytes.Buffer
		succeeds(t, saveBackup(t.Context(), options, file, &out, &warnings))
		if strings.Contains(warnings.String(), "replaced the file "+file) != replaces || out.String() != "Saved the backup to "+file+".\n" {
			t.Errorf("replacing %t: it prints %q, and warns %q", replaces, &out, &warnings)
		}
	}
}

func TestBackupKeepsTheBackupOfAnotherStorage(t *testing.T) {
	lost, empty, restored, dir := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	file := filepath.Join(dir, "backup")
	openedStorage(t, apiserver.Etcd{DataDir: lost}).Close()
	openedStorage(t, apiserver.Etcd{DataDir: empty}).Close()
	succeeds(t, os.WriteFile(file, nil, 0o600)) // as mktemp does
	kropSucceeds(t, nil, "backup", file, "--data-dir", lost)
	before := filesIn(t, dir)
	_, err := runKrop(t, nil, "backup", file, "--data-dir", empty)
	failsWith(t, err, "another storage")
	if !maps.Equal(before, filesIn(t, dir)) {
		t.Error("the folder has changed")
	}
	kropSucceeds(t, nil, "restore", file, "--data-dir", restored)
	kropSucceeds(t, nil, "backup", file, "--data-dir", restored)
}

func TestFailedBackupKeepsTheFormerFile(t *testing.T) {
	closed, dir := openedStorage(t, apiserver.Etcd{DataDir: t.TempDir()}), t.TempDir()
	closed.Close()
	succeeds(t, os.WriteFile(filepath.Join(dir, "backup"), []byte("former"), 0o600))
	before := filesIn(t, dir)
	failsWith(t, backup.Save(t.Context(), closed.Client(), filepath.Join(dir, "backup")), "snapshot")
	failsWith(t, backup.Save(t.Context(), closed.Client(), dir), "not a regular file")
	if !maps.Equal(before, filesIn(t, dir)) {
		t.Error("the folder has changed")
	}
}

func TestInterruptedRestoreIsNoEmptyStorage(t *testing.T) {
	options := apiserver.Etcd{DataDir: t.TempDir()}
	succeeds(t, os.MkdirAll(filepath.Join(server.EmbeddedDir(options), "replaced-1", "member"), 0o700))
	_, err := server.OpenStorage(t.Context(), options)
	failsWith(t, err, "run krop restore again")
}

func runKrop(t *testing.T, input []byte, args ...string) ([]byte, error) {
	var output bytes.Buffer
	command := newRootCommand()
	command.SetArgs(args)
	command.SetIn(bytes.NewReader(input))
	command.SetOut(&output)
	err := command.ExecuteContext(t.Context())
	return output.Bytes(), err
}

func kropSucceeds(t *testing.T, input []byte, args ...string) []byte {
	t.Helper()
	output, err := runKrop(t, input, args...)
	succeeds(t, err)
	return output
}

// filesIn has the hashes of all files by their relative paths, and the folders too.
func filesIn(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	found := map[string][sha256.Size]byte{}
	succeeds(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = os.ReadFile(filepath.Join(dir, name))
		}
		found[name] = sha256.Sum256(content)
		return err
	}))
	return found
}
