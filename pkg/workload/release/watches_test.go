package release_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload/release"
)

// othersNamespace is an isolated one.
const othersNamespace = "krop-team--aaaaaaaaaaaaa"

// host has StatefulSets, and no other workloads.
type host struct {
	*testing.T
	watches *release.Watches
	events  chan watch.Event

	mutex   sync.Mutex
	objects []*unstructured.Unstructured
	// errors are by the namespace of a list.
	errors   map[string]error
	requests int
	changed  []string
}

func withHost(t *testing.T, test func(*host)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &host{T: t, events: make(chan watch.Event), errors: map[string]error{}}
		h.watches = release.NewWatches(func(instance v1alpha1.InstanceKey, _ time.Duration) {
			h.mutex.Lock()
			defer h.mutex.Unlock()
			h.changed = append(h.changed, instance.Name)
		})
		defer h.watches.Close()
		test(h)
	})
}

func (h *host) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	return nil, options.ReadFeed(ctx, hostFeed{h, plane.FeedID{Resource: gvr, Namespace: namespace, Selector: options.Labels.String()}})
}

type hostFeed struct {
	*host
	id plane.FeedID
}

func (f hostFeed) ID() plane.FeedID                        { return f.id }
func (f hostFeed) Version(context.Context) (string, error) { return "1", nil }

func (f hostFeed) List(_ context.Context, visit func(*unstructured.Unstructured)) (string, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.requests++
	for _, object := range f.objects {
		if f.id.Resource == workloads.StatefulSets && slices.Contains([]string{"", object.GetNamespace()}, f.id.Namespace) {
			visit(object.DeepCopy())
		}
	}
	return "1", f.errors[f.id.Namespace]
}

func (f hostFeed) Watch(context.Context, string, time.Duration) (plane.FeedStream, error) {
	s := stream{}
	s.open, s.close = context.WithCancel(context.Background())
	if f.id.Resource == workloads.StatefulSets {
		s.events = f.events
	}
	return s, nil
}

type stream struct {
	events chan watch.Event
	open   context.Context
	close  func()
}

func (s stream) Close() { s.close() }

func (s stream) Next() (watch.EventType, *unstructured.Unstructured, error) {
	select {
	case event := <-s.events:
		return event.Type, event.Object.(*unstructured.Unstructured), nil
	case <-s.open.Done():
		return "", nil, io.EOF
	}
}

func statefulSet(namespace, name, of string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "apps/v1", "kind": "StatefulSet"}}
	object.SetNamespace(namespace)
	object.SetName(name)
	object.SetLabels(map[string]string{"helm.toolkit.fluxcd.io/name": of, "helm.toolkit.fluxcd.io/namespace": "apps"})
	return object
}

// expect reads the release apps/NAME of the instance NAME.
func (h *host) expect(name string, spec map[string]any, want string) {
	h.Helper()
	object := &unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"namespace": "apps", "name": name, "uid": name}, "spec": spec}}
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetHost, GroupResource: schema.GroupResource{Group: "helm.toolkit.fluxcd.io", Resource: "helmreleases"}}
	r, _ := release.Of(v1alpha1.InstanceKey{Name: name}, key, object)
	installed := h.watches.Installed(h.Context(), h, r)
	words := []string{installed.Unchecked}
	for _, workload := range installed.Workloads {
		words = append(words, workload.GetName())
	}
	if installed.IsUnread {
		words = append(words, "unread")
	}
	if got := strings.TrimSpace(strings.Join(words, " ")); got != want {
		h.Errorf("%s has %q, want %q", name, got, want)
	}
}

// expectCosts takes the number of lists so far, and the instances that have got a pass since the last call.
func (h *host) expectCosts(want string) {
	h.Helper()
	synctest.Wait()
	h.mutex.Lock()
	defer h.mutex.Unlock()
	slices.Sort(h.changed)
	if got := fmt.Sprint(h.requests, slices.Compact(h.changed)); got != want {
		h.Errorf("got the lists and passes %s, want %s", got, want)
	}
	h.changed = nil
}

func TestOneWatchServesAllReleasesAndTellsEachOfItsOwnChanges(t *testing.T) {
	withHost(t, func(h *host) {
		h.objects = append(h.objects, statefulSet("apps", "db", "a"), statefulSet("monitoring", "agent", "a"), statefulSet("apps", "web", "b"))
		h.expect("a", nil, "db agent")
		h.expect("b", nil, "web")
		h.expect("c", nil, "")
		h.expectCosts("3 []")

		h.events <- watch.Event{Type: watch.Modified, Object: statefulSet("apps", "db", "a")}
		h.expectCosts("3 []")
		h.events <- watch.Event{Type: watch.Modified, Object: statefulSet("apps", "db", "c")}
		h.expectCosts("3 [a c]")
		h.events <- watch.Event{Type: watch.Deleted, Object: statefulSet("apps", "web", "b")}
		h.expectCosts("3 [b]")
		h.expect("a", nil, "agent")
		h.expect("b", nil, "")
		h.expect("c", nil, "db")
		h.expectCosts("3 []")
	})
}

func TestAWatchThatHangsIsReplaced(t *testing.T) {
	withHost(t, func(h *host) {
		h.expect("a", nil, "")
		h.objects = append(h.objects, statefulSet("apps", "db", "a"))
		time.Sleep(5 * time.Minute)
		h.expectCosts("3 [a]")
		h.expect("a", nil, "db")
	})
}

func TestAReleaseHasNothingOfOtherTenants(t *testing.T) {
	withHost(t, func(h *host) {
		child := statefulSet("apps", "child", "a")
		child.SetLabels(labels.Merge(child.GetLabels(), labels.Set{v1alpha1.LabelInstanceUID: "other"}))
		h.objects = append(h.objects, statefulSet("apps", "db", "a"), statefulSet(othersNamespace, "forged", "a"), child)
		h.expect("a", nil, "db")
		h.expect("a", map[string]any{"targetNamespace": othersNamespace}, release.ErrForeign.Error())
		h.expect("a", map[string]any{"kubeConfig": map[string]any{}}, release.ErrElsewhere.Error())
	})
}

func TestWithoutRightsOnlyTheTargetIsWatched(t *testing.T) {
	withHost(t, func(h *host) {
		forbidden := apierrors.NewForbidden(schema.GroupResource{}, "", io.EOF)
		h.errors = map[string]error{"": forbidden, "closed": forbidden}
		h.objects = append(h.objects, statefulSet("apps", "db", "a"), statefulSet("closed", "web", "b"))
		for range 2 {
			h.expect("a", nil, "db")
			h.expect("b", map[string]any{"targetNamespace": "closed"}, "krop may not watch them")
			h.expectCosts("7 []")
		}
	})
}

func TestAnOutageIsNoProofOfHealth(t *testing.T) {
	withHost(t, func(h *host) {
		h.errors[""] = plane.ErrNotReachable
		h.expect("a", nil, "unread")
		h.expect("b", nil, "unread")
		h.expectCosts("1 [a b]")
		delete(h.errors, "")
		time.Sleep(10 * time.Second)
		h.expect("a", nil, "")
	})
}
