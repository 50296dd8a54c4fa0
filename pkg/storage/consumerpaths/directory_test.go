package consumerpaths

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
)

// world has the bindings, the instances and the storage of the workspace "team".
type world struct {
	*testing.T
	mutex                                     sync.Mutex
	isBound, isUnlisted, hasInstances, isDown bool
	stored                                    map[string]int64
}

const teamPath = "root:org:team"

func (w *world) change(do func()) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	do()
}

func (w *world) PathOf(logicalcluster.Name) (path logicalcluster.Path, known bool) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.isBound {
		path = logicalcluster.NewPath(teamPath)
	}
	return path, !w.isUnlisted
}

func (w *world) Put(_ context.Context, name string, _ []byte) error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.isDown {
		return errors.New("etcd is down")
	}
	w.stored[name]++
	return nil
}

func (w *world) Versions(context.Context, string) (versions map[string]int64, _ error) {
	w.change(func() { versions = maps.Clone(w.stored) })
	return versions, nil
}

func (w *world) Delete(_ context.Context, name string, _ int64) error {
	w.change(func() { delete(w.stored, name) })
	return nil
}

func (w *world) load() *Directory {
	d, err := Load(w.Context(), w, w)
	if err != nil {
		w.Fatal(err)
	}
	return d
}

// bindAndLeave returns a running directory that has seen the binding.
func (w *world) bindAndLeave() *Directory {
	d := w.load()
	go d.Run(w.Context(), func(logicalcluster.Name) (has bool) {
		w.change(func() { has = w.hasInstances })
		return has
	})
	w.change(func() { w.isBound = true })
	d.Note("team")
	w.change(func() { w.isBound = false })
	synctest.Wait()
	return d
}

func TestAPathOutlastsItsBindingAndARestartWhileItMayBeInUse(t *testing.T) {
	for name, c := range map[string]struct {
		hasInstances, isUnlisted bool
		want                     string
	}{
		"an instance is left":     {hasInstances: true, want: teamPath},
		"a shard does not answer": {isUnlisted: true, want: teamPath},
		"nothing is left":         {},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{T: t, hasInstances: c.hasInstances, isUnlisted: c.isUnlisted, stored: map[string]int64{}}
			d := w.bindAndLeave()
			check := func(when, want string) {
				synctest.Wait()
				if now, restarted := d.Of("team").String(), w.load().Of("team").String(); now != want || restarted != want {
					t.Errorf("%s, %s: got %q, and %q after a restart, want %q", name, when, now, restarted, want)
				}
			}
			time.Sleep(sweepPeriod)
			check("after one sweep", teamPath)
			time.Sleep(sweepPeriod)
			check("after two sweeps", c.want)
		})
	}
}

func TestAPathIsStoredOnceEtcdIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, isDown: true, hasInstances: true, stored: map[string]int64{}}
		w.bindAndLeave()
		w.change(func() { w.isDown = false })
		time.Sleep(retryPause)
		synctest.Wait()
		if got := w.load().Of("team").String(); got != teamPath {
			t.Errorf("got %q", got)
		}
		time.Sleep(3 * sweepPeriod)
		if versions, _ := w.Versions(t.Context(), ""); versions["team,"+teamPath] != 1 {
			t.Errorf("got the writes %v, want one", versions)
		}
	})
}
