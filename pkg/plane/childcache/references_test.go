package childcache

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAReferenceIsOnlyCachedWhileItsWatchIsQuiet(t *testing.T) {
	c, at := New(DefaultBytes), Name{Name: "settings"}
	of := Selection{Scope: Scope{Server: "host", Reader: v1alpha1.ExportKey{Name: "reader"}}}
	object := &unstructured.Unstructured{}
	object.SetName(at.Name)
	object.SetResourceVersion("7")
	source := c.Following(of, &cache.ListWatch{
		ListWithContextFunc:  func(context.Context, metav1.ListOptions) (runtime.Object, error) { return nil, context.Canceled },
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewEmptyWatch(), nil },
	})
	startWatch := func() { _, _ = source.WatchWithContext(t.Context(), metav1.ListOptions{}) }
	isCached := func() bool { return c.Get(of.Scope, at, 1) != nil }
	if c.Expect(of.Scope, at)(object); isCached() {
		t.Error("it is cached without a watch")
	}
	for what, happen := range map[string]func(){
		"an event":      func() { c.Changed(of, object) },
		"a list":        func() { _, _ = source.ListWithContext(t.Context(), metav1.ListOptions{}) },
		"a new watch":   startWatch,
		"another host":  func() { c.Drop(of.Server) },
		"a failed read": func() { c.Expect(of.Scope, at)(nil) },
	} {
		startWatch()
		if c.Expect(of.Scope, at)(object); !isCached() {
			t.Errorf("it is not cached before %s", what)
		}
		late := c.Expect(of.Scope, at)
		if happen(); isCached() {
			t.Errorf("it is cached after %s", what)
		}
		c.Expect(of.Scope, at)
		if late(object); isCached() || c.size != 0 {
			t.Errorf("a read from before %s is cached", what)
		}
	}
}
