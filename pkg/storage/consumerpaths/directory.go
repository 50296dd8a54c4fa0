// Package consumerpaths remembers the paths of consumers' workspaces. kcp only tells a path on the workspace's bindings, and krop needs it
// most when these are gone: to say whose data is left.
package consumerpaths

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
)

const (
	// Folder is where etcd has the paths, as names <cluster>,<path> without values.
	Folder = "consumer-paths"
	// sweepPeriod is also the least time for which a path outlasts its last use. That lets the orphans of the last instance note it.
	sweepPeriod = time.Hour
	// retryPause follows a failed write.
	retryPause = 10 * time.Second
)

// Bindings knows the paths of bound workspaces. *kcp.Bindings is one.
type Bindings interface {
	// PathOf asks no server. If the path is empty, known says that the workspace has no binding.
	PathOf(cluster logicalcluster.Name) (path logicalcluster.Path, known bool)
}

// Values are named values in krop's storage. *etcd.Values is one.
type Values interface {
	Put(ctx context.Context, name string, value []byte) error
	// Versions returns the names that begin with a prefix, and their versions.
	Versions(ctx context.Context, prefix string) (map[string]int64, error)
	// Delete deletes a value if it still has the version.
	Delete(ctx context.Context, name string, version int64) error
}

// Directory has the path of each workspace with a binding or an instance. A nil Directory knows none. Safe for concurrent use, also by
// several replicas.
type Directory struct {
	bindings Bindings
	values   Values
	// noted tells Run of a new path.
	noted chan struct{}

	mutex sync.RWMutex
	paths map[logicalcluster.Name]logicalcluster.Path

	// Only Run uses the rest. stored has the names that etcd is known to have, and unused the workspaces that the last sweep found unused.
	stored sets.Set[string]
	unused sets.Set[logicalcluster.Name]
}

// Load reads the stored paths.
func Load(ctx context.Context, bindings Bindings, values Values) (*Directory, error) {
	d := &Directory{bindings: bindings, values: values, noted: make(chan struct{}, 1), paths: map[logicalcluster.Name]logicalcluster.Path{}}
	if _, err := d.read(ctx); err != nil {
		return nil, fmt.Errorf("reading the paths of consumers: %w", err)
	}
	return d, nil
}

// Of returns the path of a workspace; empty if krop has never seen a binding there. It asks no server.
func (d *Directory) Of(cluster logicalcluster.Name) logicalcluster.Path {
	if d == nil {
		return logicalcluster.Path{}
	}
	if path := d.remembered(cluster); !path.Empty() {
		return path
	}
	path, _ := d.bindings.PathOf(cluster)
	return path
}

func (d *Directory) remembered(cluster logicalcluster.Name) logicalcluster.Path {
	d.mutex.RLock()
	defer d.mutex.RUnlock()
	return d.paths[cluster]
}

// Note remembers the path of a workspace. Call it with each event of a binding. It does not block.
func (d *Directory) Note(cluster logicalcluster.Name) {
	if !d.remembered(cluster).Empty() { // a path never changes
		return
	}
	path, _ := d.bindings.PathOf(cluster)
	if path.Empty() {
		return
	}
	d.mutex.Lock()
	d.paths[cluster] = path
	d.mutex.Unlock()
	select {
	case d.noted <- struct{}{}:
	default:
	}
}

// Run stores new paths and forgets unused ones, until ctx ends. mayHaveInstances must be true if it can't tell.
func (d *Directory) Run(ctx context.Context, mayHaveInstances func(logicalcluster.Name) bool) {
	sweeps := time.NewTicker(sweepPeriod)
	defer sweeps.Stop()
	var retry <-chan time.Time
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-sweeps.C:
			err = d.sweep(ctx, mayHaveInstances)
		case <-d.noted:
		case <-retry:
		}
		err = errors.Join(err, d.save(ctx))
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Info("the paths of consumers can't be stored now", "err", err)
			retry = time.After(retryPause)
		}
	}
}

func nameOf(cluster logicalcluster.Name, path logicalcluster.Path) string {
	return cluster.String() + "," + path.String()
}

// read adds what any replica has stored, and returns the versions by name.
func (d *Directory) read(ctx context.Context) (map[string]int64, error) {
	versions, err := d.values.Versions(ctx, "")
	if err != nil {
		return nil, err
	}
	d.stored = sets.KeySet(versions)
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for name := range versions {
		cluster, path, _ := strings.Cut(name, ",")
		d.paths[logicalcluster.Name(cluster)] = logicalcluster.NewPath(path)
	}
	return versions, nil
}

func (d *Directory) all() map[logicalcluster.Name]logicalcluster.Path {
	d.mutex.RLock()
	defer d.mutex.RUnlock()
	return maps.Clone(d.paths)
}

// save leaves out unused workspaces, which another replica may just have forgotten.
func (d *Directory) save(ctx context.Context) error {
	for cluster, path := range d.all() {
		name := nameOf(cluster, path)
		if d.stored.Has(name) || d.unused.Has(cluster) {
			continue
		}
		if err := d.values.Put(ctx, name, nil); err != nil {
			return err
		}
		d.stored.Insert(name)
	}
	return nil
}

// sweep forgets the workspaces that it finds without bindings and instances for the second time.
func (d *Directory) sweep(ctx context.Context, mayHaveInstances func(logicalcluster.Name) bool) error {
	versions, err := d.read(ctx)
	if err != nil {
		return err
	}
	before := d.unused
	d.unused = sets.New[logicalcluster.Name]()
	for cluster, path := range d.all() {
		if d.mayBeBound(cluster) || mayHaveInstances(cluster) {
			continue
		}
		if !before.Has(cluster) {
			d.unused.Insert(cluster)
			continue
		}
		if err := d.forget(ctx, cluster, nameOf(cluster, path), versions); err != nil {
			return err
		}
	}
	return nil
}

func (d *Directory) mayBeBound(cluster logicalcluster.Name) bool {
	path, isKnown := d.bindings.PathOf(cluster)
	return !path.Empty() || !isKnown
}

func (d *Directory) forget(ctx context.Context, cluster logicalcluster.Name, name string, versions map[string]int64) error {
	if err := d.values.Delete(ctx, name, versions[name]); err != nil {
		return err
	}
	d.stored.Delete(name)
	d.mutex.Lock()
	delete(d.paths, cluster)
	d.mutex.Unlock()
	d.Note(cluster) // it may have bound again meanwhile
	return nil
}
