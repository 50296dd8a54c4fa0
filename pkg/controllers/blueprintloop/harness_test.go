package blueprintloop_test

import (
	"cmp"
	"context"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/controllers/kindwatch"
	"go.opendefense.cloud/krop/pkg/registry"
)

// shelf is stored blueprints, with a list that never changes and a watch that a test scripts.
type shelf struct {
	listed []string
	events chan watch.Event
	loaded <-chan struct{}
}

func named(name string) *unstructured.Unstructured {
	blueprint := &unstructured.Unstructured{}
	blueprint.SetName(name)
	return blueprint
}

func (s *shelf) ListWithContext(context.Context, metav1.ListOptions) (runtime.Object, error) {
	list := &unstructured.UnstructuredList{}
	for _, name := range s.listed {
		list.Items = append(list.Items, *named(name))
	}
	return list, nil
}

func (s *shelf) WatchWithContext(context.Context, metav1.ListOptions) (watch.Interface, error) {
	return watch.NewProxyWatcher(s.events), nil
}

func (s *shelf) tell(event watch.EventType, name string) {
	s.events <- watch.Event{Type: event, Object: named(name)}
}

// cut ends the watch so that a new list follows.
func (s *shelf) cut() {
	s.events <- watch.Event{Type: watch.Error, Object: &apierrors.NewResourceExpired("too old").ErrStatus}
}

// script is a controller's surroundings, and its Reconciler. Functions that a test doesn't reach may be nil, as may expect.
type script struct {
	calls
	listed []string
	kinds  *kindwatch.Watcher
	resync time.Duration

	expect       func(*unstructured.Unstructured)
	load, follow func(context.Context, v1alpha1.InstanceKey) error
	reconcile    func(context.Context, v1alpha1.InstanceKey) (bool, error)
	uses         func(v1alpha1.InstanceKey, v1alpha1.Target, string) bool
}

func (s script) Expect(stored *unstructured.Unstructured) {
	if s.expect != nil {
		s.expect(stored)
	}
}

func (s script) Load(ctx context.Context, key v1alpha1.InstanceKey) error { return s.load(ctx, key) }

func (s script) FollowRollout(ctx context.Context, key v1alpha1.InstanceKey) error {
	return s.follow(ctx, key)
}

func (s script) Reconcile(ctx context.Context, key v1alpha1.InstanceKey) (bool, error) {
	return s.reconcile(ctx, key)
}

func (s script) Uses(key v1alpha1.InstanceKey, target v1alpha1.Target, group string) bool {
	return s.uses(key, target, group)
}

// startBlueprints runs the controller until the test ends, or stop is called, which returns when Run has.
func startBlueprints(t *testing.T, s script) (stored *shelf, stop func()) {
	t.Helper()
	queue := blueprintloop.NewQueue(&registry.Catalog{})
	stored = &shelf{listed: s.listed, events: make(chan watch.Event), loaded: queue.Loaded()}
	controller := blueprintloop.New(blueprintloop.Config{Queue: queue, Reconciler: s, Kinds: cmp.Or(s.kinds, kindwatch.New(nil, nil)), Resync: s.resync})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = controller.Run(ctx, stored) // it only ends with ctx
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	return stored, stop
}
