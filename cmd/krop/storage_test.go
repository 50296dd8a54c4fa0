package main

import (
	"maps"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/internal/server"
	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/storage/storageformat"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

func TestOlderDataIsMarkedAndNewerDataRefused(t *testing.T) {
	options := clusterIn(t, t.TempDir())
	raw, since := openedStorage(t, options), time.Date(2020, 1, 2, 3, 4, 5, 6, time.UTC)
	putKey(t, raw, storageformat.Key, since.Format(time.RFC3339Nano))
	if got := openedStorage(t, options).Since; !got.Equal(since) {
		t.Errorf("the storage is used since %s", got)
	}
	_, err := time.Parse(time.RFC3339Nano, keyOf(t, raw, storageformat.Key)) // as the binaries of formats 1 and 2 do
	failsWith(t, err, "restore a backup")

	putKey(t, raw, storageformat.Key, storageformat.Marker{Since: since, Format: storageformat.Current - 1}.String())
	openedStorage(t, options)
	if got := keyOf(t, raw, storageformat.Key); got != (storageformat.Marker{Since: since, Format: storageformat.Current}).String() {
		t.Errorf("the marker of the previous format has become %q", got)
	}

	for _, newer := range []string{storageformat.Marker{Since: since, Format: storageformat.Current + 1}.String(), "unknown"} {
		putKey(t, raw, storageformat.Key, newer)
		_, err = server.OpenStorage(t.Context(), options)
		failsWith(t, err, "restore a backup")
		_, err = runKrop(t, nil, "check", "--kubeconfig=unused", "--etcd-servers", options.Servers[0])
		failsWith(t, err, "restore a backup")
		if got := keyOf(t, raw, storageformat.Key); got != newer {
			t.Errorf("the marker has changed to %q", got)
		}
	}
}

func TestPrefixesSeparateInstallations(t *testing.T) {
	options := clusterIn(t, t.TempDir())
	options.Prefix = "/krop2"
	first := openedStorage(t, options)
	putKey(t, first, secretKey, secretObject)
	if openedStorage(t, options).StartedEmpty {
		t.Error("the object is not found below its prefix")
	}
	options.Prefix = ""
	if second := openedStorage(t, options); !second.StartedEmpty || second.Installation == first.Installation {
		t.Error("another prefix has the same data")
	}
}

func TestStoppedDirectoryIsReadUnchanged(t *testing.T) {
	options, temporary := apiserver.Etcd{DataDir: t.TempDir(), Prefix: "/other"}, t.TempDir()
	t.Setenv("TMPDIR", temporary)
	_, err := server.ReadStorage(t.Context(), options)
	failsWith(t, err, "no data of krop")
	running := openedStorage(t, options)
	putKey(t, running, "/value", "stored")
	running.Close()
	before := filesIn(t, options.DataDir)
	copied, err := server.ReadStorage(t.Context(), options)
	succeeds(t, err)
	if got := keyOf(t, copied, "/value"); got != "stored" {
		t.Errorf("read %q", got)
	}
	copied.Close()
	if !maps.Equal(before, filesIn(t, options.DataDir)) || len(filesIn(t, temporary)) != 1 {
		t.Error("the directory has changed, or its copy is left")
	}
}

func TestBadPrefixesAndGracePeriodsAreRejected(t *testing.T) {
	for _, flag := range []string{
		"--etcd-prefix=/", "--etcd-prefix=/a/../b", "--etcd-prefix=/a//b", "--etcd-prefix=a b", "--orphan-grace-period=-1s", "--provider-grace-period=-1s",
	} {
		name, _, _ := strings.Cut(flag, "=")
		_, err := runKrop(t, nil, "serve", flag)
		failsWith(t, err, name)
	}
}

func clusterIn(t *testing.T, dir string) apiserver.Etcd {
	t.Helper()
	cluster, err := etcdtest.Start(t.Context(), dir)
	succeeds(t, err)
	t.Cleanup(cluster.Close)
	return apiserver.Etcd{Servers: []string{etcdtest.URL(cluster)}}
}

func openedStorage(t *testing.T, options apiserver.Etcd) *server.Storage {
	t.Helper()
	opened, err := server.OpenStorage(t.Context(), options)
	succeeds(t, err)
	t.Cleanup(opened.Close)
	return opened
}

func putKey(t *testing.T, s *server.Storage, key, value string) (revision int64) {
	t.Helper()
	answer, err := s.Client().KV.Put(t.Context(), s.Prefix()+key, value)
	succeeds(t, err)
	return answer.Header.Revision
}

func keyOf(t *testing.T, s *server.Storage, key string) string {
	t.Helper()
	value, _, err := s.Values("").Get(t.Context(), key)
	succeeds(t, err)
	return string(value)
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func failsWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("want an error with %q, got: %v", text, err)
	}
}

func blueprintStore(t *testing.T, storage *server.Storage) *kind.Store {
	t.Helper()
	definition, err := manifests.Blueprint()
	succeeds(t, err)
	of, err := kind.New(definition)
	succeeds(t, err)
	store, err := kind.NewStore(of, kind.StoreOptions{Backend: storage.Backend, ExportCluster: "provider1"})
	succeeds(t, err)
	if err := store.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return store
}
