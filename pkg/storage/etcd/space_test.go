package etcd

import (
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"k8s.io/component-base/metrics/testutil"
)

func TestFullServerIsNotReadyAndRecoversAtARestart(t *testing.T) {
	const quota, writes = 2 << 20, 20
	dir, large := t.TempDir(), strings.Repeat("x", quota/writes*2)
	run := func(test func(*Backend)) (size float64) {
		embedded, err := Start(t.Context(), EmbeddedConfig{DataDir: dir, UnsafeNoFsync: true, quota: quota})
		noError(t, err)
		defer embedded.Stop()
		backend, err := Connect(t.Context(), BackendConfig{Client: embedded.Client()})
		noError(t, err)
		defer backend.Close()
		test(backend)
		registerMetrics()
		backend.measure(t.Context())
		if got, err := testutil.GetGaugeMetricValue(quotaGauge.WithLabelValues()); err != nil || got != quota {
			t.Errorf("the metric of the quota is %v, %v", got, err)
		}
		if room, err := testutil.GetGaugeMetricValue(availableGauge.WithLabelValues()); err != nil || room == 0 {
			t.Errorf("the metric of the volume's room is %v, %v", room, err)
		}
		size, err = testutil.GetGaugeMetricValue(sizeGauge.WithLabelValues())
		noError(t, err)
		return size
	}
	full := run(func(backend *Backend) {
		var err error
		for range writes {
			err = backend.Values("some").Put(t.Context(), "large", []byte(large))
			backend.embedded.server.Server.Backend().ForceCommit()
		}
		if ready := backend.Check(t.Context()); !errors.Is(err, rpctypes.ErrNoSpace) || !errors.Is(ready, ErrFull) {
			t.Fatalf("the last write: %v; readiness: %v", err, ready)
		}
	})
	recovered := run(func(backend *Backend) {
		noError(t, backend.Check(t.Context()))
		noError(t, backend.Values("some").Put(t.Context(), "small", nil))
		if got, _, err := backend.Values("some").Get(t.Context(), "large"); err != nil || string(got) != large {
			t.Errorf("%d bytes are left, %v", len(got), err)
		}
	})
	if recovered == 0 || recovered > full/2 {
		t.Errorf("the metric of the size went from %v to %v", full, recovered)
	}
}

func TestAStartOnlyDefragmentsIfTheVolumeHasRoomForACopy(t *testing.T) {
	const mebi = 1 << 20
	dir := t.TempDir()
	start := func(available int64) (*Embedded, error) {
		return Start(t.Context(), EmbeddedConfig{DataDir: dir, UnsafeNoFsync: true, reclaimable: mebi, volume: func() (volume, error) {
			return volume{size: 1 << 30, available: available}, nil
		}})
	}
	sizeAfterAStart := func(available int64) int64 {
		embedded, err := start(available)
		noError(t, err)
		defer embedded.Stop()
		return embedded.server.Server.Backend().Size()
	}
	embedded, err := start(1 << 30)
	noError(t, err)
	server := embedded.server.Server
	for range 10 {
		_, err := server.Put(t.Context(), &pb.PutRequest{Key: []byte("large"), Value: make([]byte, mebi)})
		noError(t, err)
		server.Backend().ForceCommit()
	}
	_, err = server.Compact(t.Context(), &pb.CompactionRequest{Revision: server.KV().Rev(), Physical: true})
	noError(t, err)
	embedded.Stop()

	if _, err := start(0); err == nil || !strings.Contains(err.Error(), "is full: enlarge it") {
		t.Errorf("a start on a full volume: %v", err)
	}
	if size := sizeAfterAStart(2 * mebi); size < 10*mebi {
		t.Errorf("without room, the database has shrunk to %d bytes", size)
	}
	if size := sizeAfterAStart(100 * mebi); size > 3*mebi {
		t.Errorf("with room, the database keeps %d bytes", size)
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
