package plane_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

func TestAListWithoutResourceVersionIsIncomplete(t *testing.T) {
	set, proxy, ns := workspaces(t)
	var lists atomic.Int32
	proxy.Fail(func(w http.ResponseWriter, _ *http.Request) bool {
		lists.Add(1)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadataList", "metadata": {}, "items": []}`)
		return true
	})
	if _, err := planeFor(t, set, v1alpha1.TargetProvider).List(t.Context(), configMaps, ns, plane.ListOptions{Labels: labels.Everything(), Limit: 1}); !errors.Is(err, plane.ErrIncomplete) {
		t.Errorf("got %v, want ErrIncomplete", err)
	}
	var listed atomic.Bool
	go func() {
		_ = set.WatchAll(t.Context(), v1alpha1.TargetProvider, export, configMaps, func(watch.EventType, metav1.Object) { listed.Store(true) })
	}()
	eventually(t, "the list is repeated", func() bool { return lists.Load() > 2 })
	if listed.Load() {
		t.Error("a watch takes the list for complete")
	}
	proxy.Fail(nil)
	eventually(t, "the list is complete", listed.Load)
}

// onePin is plane.HostPins in memory.
type onePin struct{ uid []byte }

func (p *onePin) Get(context.Context, string) ([]byte, int64, error) { return p.uid, 1, nil }
func (p *onePin) Put(_ context.Context, _ string, uid []byte) error  { p.uid = uid; return nil }

func pinnedSet(t *testing.T, host *rest.Config, pin *onePin, accepted string) *plane.Set {
	t.Helper()
	set, err := plane.New(plane.Config{Kcp: server.Admin, Host: host, HostIdentity: accepted, Consumers: planetest.Consumers("")})
	if err == nil {
		set, err = set.WithPinnedHost(pin)
	}
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestNoCallReachesAHostWithAnotherIdentity(t *testing.T) {
	_, proxy, ns := workspaces(t)
	config, pin := proxy.User(server.Admin), &onePin{}
	config.Host = proxy.URL + "/clusters/host"
	set := pinnedSet(t, config, pin, "")
	host, object := planeFor(t, set, v1alpha1.TargetHost), plane.Object{GVR: configMaps, Namespace: ns, Name: "child"}
	eventually(t, "the host is pinned", func() bool { return set.VerifyHost(t.Context()) == nil && pin.uid != nil })

	proxy.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/kube-system") {
			return false
		}
		fmt.Fprint(w, `{"metadata": {"uid": "other"}}`)
		return true
	})
	var create, find, list, remove, kinds, rights error
	_, create = host.Create(t.Context(), configMaps, configMap(ns, "child", nil), write)
	_, _, find = host.Find(t.Context(), object)
	_, list = host.List(t.Context(), configMaps, ns, plane.ListOptions{Labels: labels.Everything(), Limit: 1})
	_, remove = host.Delete(t.Context(), object, plane.DeleteOptions{})
	_, kinds = set.Schemas(t.Context(), v1alpha1.TargetHost, export)
	_, rights = set.Denied(t.Context(), v1alpha1.TargetHost, export, []plane.Right{{GroupResource: secrets.GroupResource(), Verbs: plane.ReadVerbs}})
	for call, err := range map[string]error{"create": create, "find": find, "list": list, "delete": remove, "kinds": kinds, "rights": rights} {
		if !errors.Is(err, plane.ErrNotReachable) || !errors.Is(err, plane.ErrWrongHost) || plane.IsGone(err) {
			t.Errorf("%s: got %v, want ErrWrongHost", call, err)
		}
	}
	if err := pinnedSet(t, config, pin, "mistyped").VerifyHost(t.Context()); !errors.Is(err, plane.ErrWrongHost) {
		t.Errorf("with a third identity accepted: %v", err)
	}
	if err := pinnedSet(t, config, pin, "other").VerifyHost(t.Context()); err != nil {
		t.Errorf("with its identity accepted: %v", err)
	}
	if _, _, err := host.Find(t.Context(), object); !plane.IsGone(err) {
		t.Errorf("after another replica has accepted it: %v, want that nothing was created", err)
	}
}

func TestAHostThatHidesItsIdentityWorksUnlessOneIsPinned(t *testing.T) {
	set := pinnedSet(t, server.Krop, &onePin{}, "")
	if err := set.VerifyHost(t.Context()); !errors.Is(err, plane.ErrHostNotPinned) {
		t.Errorf("got %v, want ErrHostNotPinned", err)
	}
	if _, err := set.Schemas(t.Context(), v1alpha1.TargetHost, export); err != nil {
		t.Error(err)
	}
	if err := pinnedSet(t, server.Krop, &onePin{[]byte("first")}, "").VerifyHost(t.Context()); !errors.Is(err, plane.ErrWrongHost) {
		t.Errorf("got %v, want ErrWrongHost", err)
	}
}

func TestAdviceAboutAHiddenIdentityNamesTheUserOnTheHost(t *testing.T) {
	for user, want := range map[string]string{"krop": "`krop manifests host`", "the composer": "`krop manifests host --krop-user='the composer'`"} {
		config := rest.CopyConfig(server.Admin)
		config.Impersonate.UserName = user
		for _, pin := range []*onePin{{}, {[]byte("first")}} {
			if err := pinnedSet(t, config, pin, "").VerifyHost(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
	}
}
