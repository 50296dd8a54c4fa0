package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"go.opendefense.cloud/krop/pkg/storage/backup"
	"go.opendefense.cloud/krop/test/testbed"
)

// restoreOfKrop takes krop's etcd back to before instances were created, changed, replaced and deleted. Consumers apply the new ones again,
// and confirm each hold: no two writes have the same text.
func (r *run) restoreOfKrop(random *rand.Rand) []step {
	restore := whileDown(r.restoreKrop, r.members, r.krops)
	if r.sharded() && random.IntN(2) == 0 {
		restore = r.underRunningKrop("older", r.rewindMembers)
	}
	return []step{
		r.backUpKrop, r.deletes(changed, dropped), r.applies(older, changed, newer), r.settle, r.writeData,
		restore,
		r.awaitsOrphans(func(e entry) bool { return e.key == newer }),
		r.confirmsRestore(older, changed), r.applies(newer), r.confirmsRestore(newer),
	}
}

func (r *run) backupFile() string { return filepath.Join(r.bed.Dir(), "krop.backup") }

func (r *run) backUpKrop(ctx context.Context) error {
	_, err := r.bed.RunKrop(ctx, "backup", r.backupFile())
	return err
}

func (r *run) restoreKrop(ctx context.Context) error {
	file := r.backupFile()
	if len(r.members) > 1 {
		return errors.Join(r.restoreMembers(ctx, file), os.Remove(file))
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	replaced, err := backup.Restore(ctx, bytes.NewReader(content), backup.Target{Dir: r.bed.DataDir("krop-etcd"), Name: "krop"})
	return errors.Join(err, os.RemoveAll(replaced), os.Remove(file))
}

// restoreMembers does what docs/admin/back-up-and-restore.md does with etcdutl.
func (r *run) restoreMembers(ctx context.Context, file string) error {
	status, err := snapshot.NewV3(zap.NewNop()).Status(file)
	if err != nil {
		return err
	}
	return r.restoreWithBump(ctx, file, uint64(time.Now().UnixMicro()-status.Revision))
}

// rewindMembers restores the backup with its old revision, as a snapshot of the volumes would.
func (r *run) rewindMembers(ctx context.Context) error {
	return errors.Join(r.restoreWithBump(ctx, r.backupFile(), 0), os.Remove(r.backupFile()))
}

func (r *run) restoreWithBump(ctx context.Context, file string, bump uint64) error {
	snapshots := snapshot.NewV3(zap.NewNop())
	err := r.loseVolumes(ctx)
	for _, member := range r.bed.EtcdMembers {
		err = errors.Join(err, snapshots.Restore(snapshot.RestoreConfig{
			SnapshotPath: file, OutputDataDir: member.DataDir, RevisionBump: bump, MarkCompacted: bump > 0,
			Name: member.Name, PeerURLs: []string{member.PeerURL}, InitialCluster: r.bed.EtcdCluster(),
		}))
	}
	return err
}

func (r *run) loseVolumes(context.Context) (err error) {
	for _, member := range r.bed.EtcdMembers {
		err = errors.Join(err, os.RemoveAll(member.DataDir))
	}
	return err
}

// lostVolume starts krop with an empty etcd. Providers and consumers apply everything again. The new texts need a confirmation.
func (r *run) lostVolume(*rand.Rand) []step {
	republish := func(ctx context.Context) error {
		for _, p := range r.providers {
			if err := until(ctx, patience, func(ctx context.Context) error { return r.addHost(ctx, p) }); err != nil {
				return err
			}
			if err := r.publish(ctx, p, p.designs[0].design); err != nil {
				return err
			}
		}
		return nil
	}
	lose := whileDown(r.loseVolumes, r.members, r.krops)
	if r.sharded() {
		lose = r.underRunningKrop("empty", r.loseVolumes)
	}
	return []step{
		lose, republish,
		r.awaitsOrphans(func(entry) bool { return true }),
		r.applies(older, changed, dropped), r.confirmsRestore(older, changed, dropped),
	}
}

// restoreOfKCP takes kcp back to before instances were created, and to when one consumer had no binding. That one binds again.
func (r *run) restoreOfKCP(random *rand.Rand) []step {
	const saved = "-backup"
	late := pick(random, r.consumers)
	unbind := func(ctx context.Context) error {
		defer r.ledger.ask(ofKeys(late, changed, dropped))() // older is protected
		return until(ctx, patience, late.unbind)
	}
	bind := patiently(func(ctx context.Context) error { return late.bind(ctx, late.from) })
	save := func(context.Context) (err error) {
		for _, shard := range r.shards {
			shard.Pause() // like a snapshot of its volume
			defer shard.Resume()
		}
		for _, data := range r.shardData() {
			err = errors.Join(err, os.CopyFS(data+saved, os.DirFS(data)))
		}
		return err
	}
	restore := func(context.Context) (err error) {
		r.ledger.ask(func(e entry) bool { return e.key == newer && e.plane != "host" }) // the backup doesn't have it
		for _, data := range r.shardData() {
			err = errors.Join(err, os.RemoveAll(data), os.Rename(data+saved, data))
		}
		return err
	}
	return []step{
		patiently(r.bindingsAreUpToDate), unbind, r.awaitsDeletion(ofKeys(late, changed, dropped)), save,
		bind, r.applies(newer), r.settle, r.writeData,
		whileDown(restore, r.shards, r.krops),
		r.awaitsOrphans(ofConsumer(late)), bind,
	}
}

// bindingsAreUpToDate fails while kcp has yet to establish a new schema. kcp waits five seconds for that, and doesn't take it up again
// after a start: with a backup from that time, nobody could bind the API.
func (r *run) bindingsAreUpToDate(ctx context.Context) error {
	for _, c := range r.consumers {
		binding := c.get(ctx, bindingPath)
		if binding.err != nil {
			return binding.err
		}
		if err := testbed.ConditionIs(binding.object, "BindingUpToDate", "True"); err != nil {
			return err
		}
	}
	return nil
}

// awaitsDeletion waits until some data is gone.
func (r *run) awaitsDeletion(these scope) step {
	return patiently(func(ctx context.Context) error {
		for _, p := range r.planes() {
			if err := r.ledger.look(ctx, p); err != nil {
				return err
			}
		}
		if left := r.ledger.find(these); len(left) > 0 {
			return fmt.Errorf("data is not deleted: %v", left)
		}
		return nil
	})
}

// underRunningKrop changes the data of all members while the replicas run. Each must then end by itself with an error, and is started again.
func (r *run) underRunningKrop(state string, change step) step {
	return func(ctx context.Context) error {
		r.say("etcd comes back %s while krop runs", state)
		if err := r.awaitReady(ctx); err != nil {
			return err
		}
		for _, replica := range r.krops {
			replica.hold(func() {}) // until its exit code is known
			defer replica.release()
		}
		if err := whileDown(change, r.members)(ctx); err != nil {
			return err
		}
		for _, replica := range r.krops {
			if err := replica.awaitFailure(ctx); err != nil {
				return fmt.Errorf("etcd is %s: %w", state, err)
			}
			r.say("%s has ended with exit code %d", replica.name, replica.ExitCode())
			replica.release()
		}
		return r.awaitReady(ctx)
	}
}

// whileDown kills servers, the last one first, does something, and starts them group by group.
func whileDown(do step, groups ...[]*keeper) step {
	return func(ctx context.Context) error {
		for _, server := range slices.Backward(slices.Concat(groups...)) {
			server.hold(server.Kill)
			defer server.release()
		}
		if err := do(ctx); err != nil {
			return err
		}
		for _, group := range groups {
			for _, server := range group {
				server.release()
			}
			for _, server := range group {
				if err := until(ctx, patience, server.Ready); err != nil {
					return err
				}
			}
		}
		return nil
	}
}
