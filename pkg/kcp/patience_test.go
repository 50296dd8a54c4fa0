package kcp

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/plane"
)

// busyFor is a delay of kcp on a busy machine. The tests run on a fake clock.
const busyFor = 12 * time.Second

// slowKcp has one binding, and serves its export or applies its claim late.
type slowKcp struct {
	plane.Plane
	servesAt, appliesAt time.Time
}

func (s slowKcp) binding() *apisv1alpha2.APIBinding {
	claim := configMaps("get")
	if time.Now().Before(s.appliesAt) {
		return apiBinding("consumer1", "1", claims(claim), accepts(claim, everything))
	}
	return apiBinding("consumer1", "2", claims(claim), accepts(claim, everything), synced(claim, everything))
}

func (s slowKcp) List(context.Context, schema.GroupVersionResource, string, plane.ListOptions) ([]*unstructured.Unstructured, error) {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(s.binding())
	return []*unstructured.Unstructured{{Object: object}}, err
}

// source cuts each watch at once, as kcp does while many schemas are published.
func (s slowKcp) source() *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
			if time.Now().Before(s.servesAt) {
				return nil, apierrors.NewNotFound(schema.GroupResource{}, "")
			}
			list := &unstructured.UnstructuredList{Items: []unstructured.Unstructured{*asWatched(s.binding())}}
			list.SetResourceVersion("2")
			return list, nil
		},
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewEmptyWatch(), nil },
	}
}

// firstRequest checks the binding and reads the workspace, as a create does.
func firstRequest(t *testing.T, serves, applies time.Duration) (err error) {
	synctest.Test(t, func(t *testing.T) {
		slow := slowKcp{servesAt: time.Now().Add(serves), appliesAt: time.Now().Add(applies)}
		b, store := newTracked()
		go store.followBindings(t.Context(), slow.source())
		ctx := request.WithReceivedTimestamp(request.WithRequestInfo(t.Context(), &request.RequestInfo{}), time.Now())
		if bound, known := b.Bound(ctx, testExport, "consumer1"); !bound || !known {
			t.Fatalf("bound %t, known %t", bound, known)
		}
		ctx, hasWaited := TrackBindingWait(ctx)
		_, err = b.Complete(slow, testExport, "consumer1").List(ctx, configMapsV1, "", plane.ListOptions{Labels: labels.Everything(), Limit: 1})
		if want := applies > serves; hasWaited() != want {
			t.Errorf("the write is told that it has waited: %t, want %t", hasWaited(), want)
		}
	})
	return err
}

func TestTheFirstRequestWaitsForABusyKcp(t *testing.T) {
	for name, late := range map[string]struct{ serves, applies time.Duration }{
		"export served late": {serves: busyFor},
		"claim applied late": {applies: busyFor},
		"both":               {serves: busyFor / 2, applies: busyFor},
	} {
		if err := firstRequest(t, late.serves, late.applies); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestARequestThatHasWaitedInVainIsToldToTryAgain(t *testing.T) {
	err := firstRequest(t, busyFor, requestPatience+time.Second)
	if _, retries := apierrors.SuggestsClientDelay(err); !retries || !errors.Is(err, plane.ErrIncomplete) {
		t.Errorf("got %v, Retry-After: %t", err, retries)
	}
}
