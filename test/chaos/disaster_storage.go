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

	"go.opendefense.cloud/krop/internal/backup"
	"go.opendefense.cloud/krop/test/testbed"
)

// restoreOfKrop takes krop's etcd back to before instances were created, changed, replaced and deleted. Consumers apply the new ones again.
func (r *run) restoreOfKrop(*rand.Rand) []step {
	file := filepath.Join(r.bed.Dir(), "krop.backup")
	save := func(ctx context.Context) error {
		_, err := r.bed.RunKrop(ctx, "backup", file)
		return err
	}
	restore := func(ctx context.Context) error {
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		replaced, err := backup.Restore(ctx, bytes.NewReader(content), backup.Target{Dir: r.bed.DataDir("krop-etcd"), Name: "krop"})
		return errors.Join(err, os.RemoveAll(replaced), os.Remove(file))
	}
	return []step{
		save, r.deletes(changed, dropped), r.applies(older, changed, newer), r.settle, r.writeData,
		whileDown(restore, r.etcd, r.krop),
		r.awaitsOrphans(func(e entry) bool { return e.key == newer }),
		r.applies(newer),
	}
}

// lostVolume starts krop with an empty etcd. Providers and consumers apply everything again.
func (r *run) lostVolume(*rand.Rand) []step {
	lose := func(context.Context) error { return os.RemoveAll(r.bed.DataDir("krop-etcd")) }
	republish := func(ctx context.Context) error {
		for _, p := range r.providers {
			if err := r.publish(ctx, p, p.designs[0].design); err != nil {
				return err
			}
		}
		return nil
	}
	return []step{
		whileDown(lose, r.etcd, r.krop), republish,
		r.awaitsOrphans(func(entry) bool { return true }),
		r.applies(older, changed, dropped),
	}
}

// restoreOfKCP takes kcp back to before instances were created, and to when one consumer had no binding. That one binds again.
func (r *run) restoreOfKCP(random *rand.Rand) []step {
	late, data, saved := pick(random, r.consumers), r.bed.DataDir("kcp-etcd"), r.bed.DataDir("kcp-backup")
	unbind := func(ctx context.Context) error {
		defer r.ledger.ask(ofKeys(late, changed, dropped))() // older is protected
		return until(ctx, patience, late.unbind)
	}
	bind := patiently(func(ctx context.Context) error { return late.bind(ctx, late.from) })
	save := func(context.Context) error {
		r.kcp.Pause() // like a snapshot of its volume
		defer r.kcp.Resume()
		return os.CopyFS(saved, os.DirFS(data))
	}
	restore := func(context.Context) error {
		r.ledger.ask(func(e entry) bool { return e.key == newer && e.plane != "host" }) // the backup doesn't have it
		return errors.Join(os.RemoveAll(data), os.Rename(saved, data))
	}
	return []step{
		patiently(r.bindingsAreUpToDate), unbind, r.awaitsDeletion(ofKeys(late, changed, dropped)), save,
		bind, r.applies(newer), r.settle, r.writeData,
		whileDown(restore, r.kcp, r.krop),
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

// whileDown kills servers, the last one first, does something, and starts them in order.
func whileDown(do step, servers ...*keeper) step {
	return func(ctx context.Context) error {
		for _, server := range slices.Backward(servers) {
			server.hold(server.Kill)
			defer server.release()
		}
		if err := do(ctx); err != nil {
			return err
		}
		for _, server := range servers {
			server.release()
			if err := until(ctx, patience, server.Ready); err != nil {
				return err
			}
		}
		return nil
	}
}
