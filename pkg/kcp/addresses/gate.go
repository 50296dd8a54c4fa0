// Package addresses decides at which addresses shards may ask for an export. See wire.Secret for the reason.
//
// The export's endpoint slice in kcp is the truth, so that a restore of kcp or of krop needs no further step. A record in etcd lets all
// replicas answer while the provider's shard is down, and keeps an earlier address open until the shards have followed the slice.
package addresses

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// Grace is how long an earlier address stays open after the first request at the current one. All shards read the slice from kcp's
	// cache server, so this only has to cover requests that are on their way.
	Grace = 2 * time.Second
	// rereadPause limits the reads of a slice that requests with wrong secrets can cause.
	rereadPause = 200 * time.Millisecond
)

// ErrClosed says that the export's slice does not have the address.
var ErrClosed = errors.New("the address is not that of the export")

// ReadSlice reads from kcp the secret of the slice that an export refers to. found is false if that has no address.
type ReadSlice func(ctx context.Context, export v1alpha1.ExportKey) (secret wire.Secret, found bool, err error)

// Gate knows the open addresses of all exports. Safe for concurrent use, also by several replicas.
type Gate struct {
	records Records
	read    ReadSlice
	// reading lets one caller at a time read an export's slice.
	reading concurrent.Slots[v1alpha1.ExportKey]

	mutex   sync.Mutex
	exports map[v1alpha1.ExportKey]*known
}

// known is an export's record in memory.
type known struct {
	record
	version int64
	// open has a context for each address, which ends when that is closed.
	open map[digest]lifetime
	// usedSince is when this replica first got a request at the current address; zero if it has got none.
	usedSince time.Time
	// readAt is when the last successful read of the slice began.
	readAt time.Time
}

type lifetime struct {
	context.Context
	end context.CancelFunc
}

// NewGate makes one. Observe and Reload have to tell it of the writes of other replicas.
func NewGate(records Records, read ReadSlice) *Gate {
	return &Gate{records: records, read: read, exports: map[v1alpha1.ExportKey]*known{}}
}

// Admit checks the secret of a shard's request for an export that krop serves. The context ends when the address is closed. Errors other
// than ErrClosed say that the secret can't be checked now.
func (g *Gate) Admit(ctx context.Context, export v1alpha1.ExportKey, secret wire.Secret) (context.Context, error) {
	address, arrived := digestOf(secret), time.Now()
	if open := g.use(export, address); open != nil {
		return open, nil
	}
	release, err := g.reading.Acquire(ctx, export, 1)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := g.search(ctx, export, address, arrived); err != nil {
		return nil, err
	}
	if open := g.use(export, address); open != nil {
		return open, nil
	}
	return nil, ErrClosed
}

// search looks for an unknown address in etcd, and then in kcp. All requests that have arrived before a read share it.
func (g *Gate) search(ctx context.Context, export v1alpha1.ExportKey, address digest, arrived time.Time) error {
	readAt := g.lastRead(export)
	if readAt.After(arrived) {
		return nil
	}
	if stored, _, err := g.load(ctx, export); err != nil || stored.isOpen(address) {
		return err
	}
	if err := concurrent.Sleep(ctx, time.Until(readAt.Add(rereadPause))); err != nil {
		return err
	}
	return g.Follow(ctx, export)
}

// Follow reads the export's slice, and opens its address. It has to be called before the slice changes too, so that the earlier address
// stays open.
func (g *Gate) Follow(ctx context.Context, export v1alpha1.ExportKey) error {
	began := time.Now()
	// The record is read before the slice. So an old read of the slice can't replace what a newer one has stored.
	err := g.change(ctx, export, func(stored record) (record, error) {
		secret, found, err := g.read(ctx, export)
		if err != nil || !found { // shards may have the address of a slice that is being made again
			return stored, err
		}
		return stored.following(digestOf(secret)), nil
	})
	if err == nil {
		g.update(export, func(of *known) { of.readAt = began })
	}
	return err
}

// IsCurrent says that Follow has seen this secret last.
func (g *Gate) IsCurrent(export v1alpha1.ExportKey, secret wire.Secret) bool {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	of := g.exports[export]
	return of != nil && of.Current == digestOf(secret)
}

// Changing is an export that has an earlier address.
type Changing struct {
	Export v1alpha1.ExportKey
	// UsedSince is when a shard first asked at the current address; zero if none has.
	UsedSince time.Time

	current digest
}

// Changing lists the exports whose earlier addresses are still open.
func (g *Gate) Changing() (all []Changing) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	for export, of := range g.exports {
		if len(of.Earlier) > 0 {
			all = append(all, Changing{export, of.usedSince, of.Current})
		}
	}
	return all
}

// Close closes the earlier addresses, and ends their watches, unless the slice has changed once more.
func (g *Gate) Close(ctx context.Context, changing Changing) error {
	return g.change(ctx, changing.Export, func(stored record) (record, error) {
		if stored.Current == changing.current {
			stored.Earlier = nil
		}
		return stored, nil
	})
}

// Forget is for an export that was withdrawn.
func (g *Gate) Forget(ctx context.Context, export v1alpha1.ExportKey) error {
	_, version, err := g.records.Get(ctx, nameOf(export))
	if err == nil {
		err = g.records.Delete(ctx, nameOf(export), version)
	}
	g.drop(export)
	return err
}

// Observe takes a write of any replica. value is empty for a deletion.
func (g *Gate) Observe(name string, value []byte, version int64) {
	if len(value) == 0 {
		g.drop(exportOf(name))
		return
	}
	g.remember(exportOf(name), decode(value), version)
}

// Reload is for when writes may have been missed.
func (g *Gate) Reload(ctx context.Context) error {
	g.mutex.Lock()
	exports := slices.Collect(maps.Keys(g.exports))
	g.mutex.Unlock()
	for _, export := range exports {
		if _, _, err := g.load(ctx, export); err != nil {
			return err
		}
	}
	return nil
}

// change updates a record. If etcd takes no write, as when it is full, this replica goes by the new record all the same.
func (g *Gate) change(ctx context.Context, export v1alpha1.ExportKey, edit func(record) (record, error)) error {
	for {
		stored, version, err := g.load(ctx, export)
		if err != nil {
			return err
		}
		edited, err := edit(stored)
		isSame := edited.Current == stored.Current && slices.Equal(edited.Earlier, stored.Earlier)
		if err != nil || isSame {
			return err
		}
		written, err := edited.store(ctx, g.records, export, version)
		if err != nil {
			klog.FromContext(ctx).Error(err, "the addresses of an export can't be stored", "export", export.String())
		}
		if written || err != nil {
			g.remember(export, edited, version+1) // a load that has overlapped with the write has the earlier version
			return nil
		}
	}
}

func (g *Gate) load(ctx context.Context, export v1alpha1.ExportKey) (stored record, version int64, _ error) {
	value, version, err := g.records.Get(ctx, nameOf(export))
	if err != nil {
		return record{}, 0, err
	}
	stored = decode(value)
	g.remember(export, stored, version)
	return stored, version, nil
}

func (g *Gate) remember(export v1alpha1.ExportKey, found record, version int64) {
	g.update(export, func(of *known) {
		if version < of.version {
			return
		}
		if found.Current != of.Current {
			of.usedSince = time.Time{}
		}
		of.record, of.version = found, version
		of.endClosed()
	})
}

func (g *Gate) drop(export v1alpha1.ExportKey) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	if of := g.exports[export]; of != nil {
		of.record = record{}
		of.endClosed()
		delete(g.exports, export)
	}
}

func (k *known) endClosed() {
	for address, life := range k.open {
		if !k.isOpen(address) {
			life.end()
			delete(k.open, address)
		}
	}
}

// use returns nil unless the address is known to be open.
func (g *Gate) use(export v1alpha1.ExportKey, address digest) (open context.Context) {
	g.update(export, func(of *known) {
		if !of.isOpen(address) {
			return
		}
		if address == of.Current && of.usedSince.IsZero() {
			of.usedSince = time.Now()
		}
		life, has := of.open[address]
		if !has {
			life.Context, life.end = context.WithCancel(context.Background())
			of.open[address] = life
		}
		open = life.Context
	})
	return open
}

func (g *Gate) lastRead(export v1alpha1.ExportKey) (at time.Time) {
	g.update(export, func(of *known) { at = of.readAt })
	return at
}

func (g *Gate) update(export v1alpha1.ExportKey, do func(*known)) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	if g.exports[export] == nil {
		g.exports[export] = &known{open: map[digest]lifetime{}}
	}
	do(g.exports[export])
}
