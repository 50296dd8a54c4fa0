package etcd

import (
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// serverLogger is the one that etcd gives to raft.
func serverLogger(t *testing.T) (raft.Logger, *observer.ObservedLogs) {
	t.Helper()
	core, logged := observer.New(zap.ErrorLevel)
	config := serverConfig(EmbeddedConfig{DataDir: t.TempDir()}, socketName, zap.New(core), true)
	if err := config.ZapLoggerBuilder(config); err != nil {
		t.Fatal(err)
	}
	return etcdserver.NewRaftLoggerZap(config.GetLogger().Named("raft")), logged
}

// restartedMember has entries to replay, up to the index last.
func restartedMember(t *testing.T, logger raft.Logger, last uint64) (*raft.RawNode, *raft.MemoryStorage) {
	t.Helper()
	log := raft.NewMemoryStorage()
	err := errors.Join(
		log.ApplySnapshot(raftpb.Snapshot{Metadata: raftpb.SnapshotMetadata{Index: 1, Term: 1, ConfState: raftpb.ConfState{Voters: []uint64{1}}}}),
		log.SetHardState(raftpb.HardState{Term: 1, Commit: last}))
	for index := uint64(2); index <= last; index++ {
		err = errors.Join(err, log.Append([]raftpb.Entry{{Term: 1, Index: index}}))
	}
	member, failure := raft.NewRawNode(&raft.Config{
		ID: 1, ElectionTick: 10, HeartbeatTick: 1, Storage: log, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 1, PreVote: true, Logger: logger,
	})
	if err := errors.Join(err, failure); err != nil {
		t.Fatal(err)
	}
	return member, log
}

func TestAMemberIsElectedWhileItsReplayedLogIsCompacted(t *testing.T) {
	for name, campaign := range map[string]func(*raft.RawNode) error{
		"at the timeout": (*raft.RawNode).Campaign,
		"in a hurry":     func(m *raft.RawNode) error { return m.Step(raftpb.Message{Type: raftpb.MsgTimeoutNow, From: 1, To: 1}) },
	} {
		t.Run(name, func(t *testing.T) {
			const last = 200
			logger, logged := serverLogger(t)
			member, log := restartedMember(t, logger, last)
			ready := member.Ready()
			err := errors.Join(log.Compact(last-catchUpEntries), campaign(member))
			for member.Advance(ready); member.HasReady(); member.Advance(ready) {
				ready = member.Ready()
				err = errors.Join(err, log.Append(ready.Entries))
			}
			if status := member.Status(); err != nil || status.RaftState != raft.StateLeader || status.Applied != last+1 || logged.Len() > 0 {
				t.Errorf("status %s, error %v, logged %v", status, err, logged.All())
			}
		})
	}
}

func TestOtherPanicsOfRaftRemain(t *testing.T) {
	logger, logged := serverLogger(t)
	defer func() {
		if cause := recover(); cause == nil || logged.Len() != 1 {
			t.Errorf("panic %v, logged %v", cause, logged.All())
		}
	}()
	logger.Panicf("error scanning unapplied entries [2, 201): %v", raft.ErrUnavailable)
}

// etcd compacts its log after each hundred entries, and replays it a megabyte at a time.
func TestRestartsReplayALongLog(t *testing.T) {
	const restarts, writes = 4, 300
	dir, value := t.TempDir(), fmt.Sprintf("%4096d", 0)
	for round := range int64(restarts) {
		embedded, backend := startEmbedded(t, dir)
		for range writes {
			if _, err := backend.Client().Put(t.Context(), "/krop/kept", value); err != nil {
				t.Error(err)
			}
		}
		got, err := backend.Client().KV.Get(t.Context(), "/krop/kept")
		backend.Close()
		embedded.Stop()
		if err != nil || len(got.Kvs) != 1 {
			t.Fatalf("got %v, %v", got, err)
		}
		if version := got.Kvs[0].Version; version != (round+1)*writes {
			t.Fatalf("after %d restarts, the key has version %d", round, version)
		}
	}
}
