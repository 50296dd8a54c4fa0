package gc_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/gc"
)

func TestAChildComesBackIfItIsDeletedBeforeItsWatchHasSeenIt(t *testing.T) {
	for name, hasListed := range map[string]bool{"before the first list": false, "while the watch is interrupted": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.publish(w.compile(serverNode))
			deleteChild := func(instance string) (isBack func() bool) {
				w.create(instance, map[string]any{"size": int64(1)})
				_, deleted := w.child(instance, "server")
				if err := w.admin.Resource(servers).Namespace(deleted.Namespace).Delete(t.Context(), deleted.Name, metav1.DeleteOptions{}); err != nil {
					t.Fatal(err)
				}
				return func() bool { live, _ := w.child(instance, "server"); return live != nil }
			}
			interrupt := w.interruptibleWatches()
			if !hasListed {
				interrupt()
			}
			w.controller(gc.InstanceConfig{})
			if hasListed {
				eventually(t, "the watch works", deleteChild("witness"))
			}
			eventually(t, "the watch has ended", interrupt)
			isBack := deleteChild("db")
			w.proxy.Fail(nil)
			eventually(t, "the child is back", isBack)
		})
	}
}

// interruptibleWatches returns a function that ends the watches of children, and fails further ones and their lists until the proxy's Fail is
// reset. It says whether one has failed by now.
func (w *world) interruptibleWatches() (interrupt func() bool) {
	watching, stop := context.WithCancel(w.t.Context())
	var failed atomic.Bool
	w.proxy.Fail(func(response http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("labelSelector") {
			return false
		}
		if watching.Err() != nil {
			failed.Store(true)
			response.WriteHeader(http.StatusGone)
			return true
		}
		*r = *r.WithContext(watching)
		return false
	})
	return func() bool { stop(); return failed.Load() }
}
