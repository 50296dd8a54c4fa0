package kindwatch

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

var (
	workspace = Plane{Target: v1alpha1.TargetProvider, Workspace: "w"}
	resources = map[v1alpha1.Target][]schema.GroupVersionResource{v1alpha1.TargetProvider: {CustomResourceDefinitions}}
)

// definitions counts the open watches.
type definitions struct {
	down, denied atomic.Bool
	open         atomic.Int32
}

func (d *definitions) WatchAll(ctx context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, _ schema.GroupVersionResource, _ func(watch.EventType, metav1.Object)) error {
	d.open.Add(1)
	defer d.open.Add(-1)
	<-ctx.Done()
	return nil
}

func (d *definitions) Denied(_ context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, rights []plane.Right) ([]plane.Right, error) {
	switch {
	case d.down.Load():
		return nil, errors.New("down")
	case d.denied.Load():
		return rights, nil
	}
	return nil, nil
}

func (d *definitions) wantOpen(t *testing.T, when string, want int32) {
	t.Helper()
	time.Sleep(2 * deniedPause)
	synctest.Wait()
	if got := d.open.Load(); got != want {
		t.Errorf("%s: %d watches, want %d", when, got, want)
	}
}

func TestKindsAreWatchedOnceThatIsAllowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sources := &definitions{}
		sources.down.Store(true)
		sources.denied.Store(true)
		New(func(v1alpha1.HostKey) Sources { return sources }, resources).Follow(t.Context(), workspace, func(Group) {})
		sources.wantOpen(t, "while the rights are unknown", 0)
		sources.down.Store(false)
		sources.wantOpen(t, "without the rights", 0)
		sources.denied.Store(false)
		sources.wantOpen(t, "with the rights", 1)
	})
}

func TestAPlaneIsWatchedOnceWhileItIsFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sources := &definitions{}
		kinds := New(func(v1alpha1.HostKey) Sources { return sources }, resources)
		kinds.Follow(t.Context(), workspace, func(Group) {})
		kinds.Follow(t.Context(), workspace, func(Group) {})
		sources.wantOpen(t, "followed twice", 1)
		kinds.Unfollow(workspace)
		sources.wantOpen(t, "no longer followed", 0)
		kinds.Follow(t.Context(), workspace, func(Group) {})
		sources.wantOpen(t, "followed again", 1)
	})
}
