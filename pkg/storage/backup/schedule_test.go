package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/component-base/metrics/testutil"

	"go.opendefense.cloud/krop/pkg/storage/storageformat"
	"go.opendefense.cloud/krop/pkg/storage/storageid"
	"go.opendefense.cloud/krop/test/testbed/etcdtest"
)

// midnight is also when the clock of synctest begins.
var midnight = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func minute(number int) time.Time { return midnight.Add(time.Duration(number) * time.Minute) }

// hourly keeps two backups of a new storage.
func hourly(t *testing.T) (Schedule, *clientv3.Client) {
	t.Helper()
	client := etcdtest.Client(t, etcdtest.Run(t))
	s := Schedule{Dir: filepath.Join(t.TempDir(), "backups"), Interval: time.Hour, Keep: 2, From: client, Prefix: "/krop"}
	_, err := storageformat.Upgrade(t.Context(), client, s.Prefix)
	must(t, err)
	s.Storage, err = storageid.Installation(t.Context(), client, s.Prefix+storageid.Key)
	must(t, err)
	return s, client
}

func checkAt(t *testing.T, s Schedule, minutes ...int) {
	t.Helper()
	for _, number := range minutes {
		must(t, s.takeIfDue(t.Context(), minute(number)))
	}
}

// wantBackups compares the minutes of all backups in the folder.
func wantBackups(t *testing.T, s Schedule, want ...int) {
	t.Helper()
	files, err := List(s.Dir)
	must(t, err)
	var got []int
	for _, file := range files {
		got = append(got, int(file.Taken.Sub(midnight).Minutes()))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the backups are of the minutes %v, want %v", got, want)
	}
}

func wantLastSuccess(t *testing.T, want int64) {
	t.Helper()
	if got, err := testutil.GetGaugeMetricValue(lastSuccess); err != nil || int64(got) != want {
		t.Errorf("the last success is %.0f (%v), want %d", got, err, want)
	}
}

// recorded stands in for etcd where a test cuts a snapshot short, or has a clock of its own.
type recorded struct {
	clientv3.Maintenance
	snapshot func() []byte
}

func (r recorded) SnapshotWithVersion(context.Context) (*clientv3.SnapshotResponse, error) {
	return &clientv3.SnapshotResponse{Snapshot: io.NopCloser(bytes.NewReader(r.snapshot()))}, nil
}

func snapshotOf(t *testing.T, s Schedule) []byte {
	t.Helper()
	var snapshot bytes.Buffer
	must(t, Write(t.Context(), s.From, &snapshot))
	return snapshot.Bytes()
}

func runFor(t *testing.T, s Schedule, duration time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), duration+time.Millisecond)
	defer cancel()
	s.Run(ctx)
}

func TestTheNewestBackupsStayAndCanBeRestored(t *testing.T) {
	s, _ := hourly(t)
	checkAt(t, s, 0, 59, 60, 61, 600)
	wantBackups(t, s, 60, 600)
	s.Keep = 1
	checkAt(t, s, 660)
	wantBackups(t, s, 660)

	saved, err := os.ReadFile(filepath.Join(s.Dir, nameOf(minute(660), s.Storage)))
	must(t, err)
	_, err = Restore(t.Context(), bytes.NewReader(saved), Target{Dir: t.TempDir()})
	must(t, err)
}

func TestRestartsNeitherRepeatNorDelayABackup(t *testing.T) {
	s, _ := hourly(t)
	snapshot := snapshotOf(t, s)
	s.From = recorded{snapshot: func() []byte { return snapshot }}
	synctest.Test(t, func(t *testing.T) {
		for range 20 {
			runFor(t, s, 5*time.Minute)
		}
		wantBackups(t, s, 1, 61)

		lastSuccess.Set(0)
		for range 300 {
			runFor(t, s, checkPeriod/2)
		}
		wantBackups(t, s, 1, 61)
		wantLastSuccess(t, minute(61).Unix())

		must(t, os.RemoveAll(s.Dir))
		runFor(t, s, 0)
		wantLastSuccess(t, 0)
	})
}

func TestAFailedBackupDeletesNothingAndIsTriedAgain(t *testing.T) {
	s, _ := hourly(t)
	checkAt(t, s, -120, -60)
	snapshot := snapshotOf(t, s)
	var attempts []int
	s.From = recorded{snapshot: func() []byte {
		attempts = append(attempts, int(time.Since(midnight).Minutes()))
		wantBackups(t, s, -120, -60)
		wantLastSuccess(t, minute(-60).Unix())
		if time.Now().Before(minute(40)) {
			return snapshot[:len(snapshot)/2]
		}
		return snapshot
	}}
	registerMetrics()
	failures.Reset()
	synctest.Test(t, func(t *testing.T) { runFor(t, s, time.Hour) })
	if want := []int{1, 3, 7, 15, 30, 45}; !slices.Equal(attempts, want) {
		t.Errorf("attempts in the minutes %v, want %v", attempts, want)
	}
	if count, err := testutil.GetCounterMetricValue(failures.CounterMetric); err != nil || count != 5 {
		t.Errorf("%v failures (%v), want 5", count, err)
	}
	wantBackups(t, s, -60, 45)
}

func TestBackupsOfALostVolumeStayAndDoNotCount(t *testing.T) {
	lost, _ := hourly(t)
	checkAt(t, lost, 0, 60)
	s, _ := hourly(t)
	s.Dir = lost.Dir
	registerMetrics()
	s.report(minute(61))
	wantLastSuccess(t, 0)
	checkAt(t, s, 61, 121, 181)
	wantBackups(t, s, 0, 60, 121, 181)
}

func TestAnEtcdThatHasLostItsDataReplacesNoBackup(t *testing.T) {
	s, client := hourly(t)
	checkAt(t, s, 0, 60)
	_, err := client.Delete(t.Context(), s.Prefix, clientv3.WithPrefix())
	must(t, err)
	if err := s.takeIfDue(t.Context(), minute(120)); !errors.Is(err, errStorageReplaced) {
		t.Errorf("got %v, want %v", err, errStorageReplaced)
	}
	wantBackups(t, s, 0, 60)
}

func TestABackupFromTheFutureStopsNothing(t *testing.T) {
	s, _ := hourly(t)
	checkAt(t, s, 9000, 0, 60, 120, 119)
	wantBackups(t, s, 60, 120, 9000)
}

func TestReplicasTakeEachBackupOnce(t *testing.T) {
	first, _ := hourly(t)
	second := first
	first.From = recorded{snapshot: func() []byte {
		checkAt(t, second, 1)
		return snapshotOf(t, second)
	}}
	checkAt(t, first, 0)
	checkAt(t, second, 2)
	wantBackups(t, first, 0)
}

func TestOnlyTheSchedulesOwnFilesAreDeleted(t *testing.T) {
	s, _ := hourly(t)
	old := nameOf(minute(-600), s.Storage)
	stays := map[string]bool{
		old: false, "." + old + ".part-123": false,
		old + ".keep": true, "copy-" + old: true, "krop-19990101T000000Z.db": true, ".by-hand.db.part-123": true,
	}
	must(t, os.MkdirAll(filepath.Join(s.Dir, "lost+found"), 0o700))
	for name := range stays {
		must(t, os.WriteFile(filepath.Join(s.Dir, name), nil, 0o600))
	}
	checkAt(t, s, 0, 60)
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(s.Dir, name)); (err == nil) != want {
			t.Errorf("%s: %v, want it to stay: %t", name, err, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
