package kcp

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/plane"
)

// failingKcp fails all calls in the workspace for a while.
type failingKcp struct {
	slowKcp
	failure error
	until   time.Time
}

func (f failingKcp) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	if time.Now().Before(f.until) {
		return nil, f.failure
	}
	return &unstructured.Unstructured{}, nil
}

func (f failingKcp) Create(ctx context.Context, _ schema.GroupVersionResource, _ *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	return f.Get(ctx, plane.Object{})
}

func (f failingKcp) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	if time.Now().Before(f.until) {
		return nil, f.failure
	}
	return f.slowKcp.List(ctx, gvr, namespace, options)
}

// admissionCalls makes each call of admission in a request of its own, and returns the errors.
func admissionCalls(t *testing.T, failure error, fails, applies time.Duration) map[string]error {
	errs := map[string]error{}
	for _, call := range []string{"get", "list", "dry run"} {
		synctest.Test(t, func(t *testing.T) {
			busy := failingKcp{slowKcp{appliesAt: time.Now().Add(applies)}, failure, time.Now().Add(fails)}
			b, store := newTracked()
			go store.followBindings(t.Context(), busy.source())
			ctx := request.WithReceivedTimestamp(request.WithRequestInfo(t.Context(), &request.RequestInfo{}), time.Now())
			if bound, _ := b.Bound(ctx, testExport, "consumer1"); !bound {
				t.Fatal("the binding was not seen")
			}
			workspace := b.Complete(busy, testExport, "consumer1").(*completeReads)
			workspace.Plane = busy // there is no shard to ask about a denial
			switch call {
			case "get":
				_, errs[call] = workspace.Get(ctx, plane.Object{GVR: configMapsV1})
			case "list":
				_, errs[call] = workspace.List(ctx, configMapsV1, "", plane.ListOptions{Labels: labels.Everything(), Limit: 1})
			default:
				_, errs[call] = workspace.Create(ctx, configMapsV1, &unstructured.Unstructured{}, plane.WriteOptions{DryRun: true})
			}
		})
	}
	return errs
}

func TestFailuresRightAfterBindingFailNoRequest(t *testing.T) {
	for _, failure := range []error{
		fmt.Errorf("%w: %w", plane.ErrNotReachable, context.DeadlineExceeded),
		apierrors.NewInternalError(errors.New("busy")),
		apierrors.NewServiceUnavailable("busy"),
		apierrors.NewNotFound(schema.GroupResource{}, ""),
		plane.Denial{Verb: "get", Resource: configMapsV1.GroupResource()},
	} {
		for call, err := range admissionCalls(t, failure, busyFor, busyFor) {
			if err != nil {
				t.Errorf("%s after %q: %v", call, failure, err)
			}
		}
		for call, err := range admissionCalls(t, failure, time.Hour, time.Hour) {
			if _, retries := apierrors.SuggestsClientDelay(err); !retries || plane.TimedOut(err) {
				t.Errorf("%s while %q lasts: got %v, want Retry-After", call, failure, err)
			}
		}
		for call, err := range admissionCalls(t, failure, busyFor, 0) {
			if !errors.Is(err, failure) {
				t.Errorf("%s with a finished binding: got %v, want %v", call, err, failure)
			}
		}
	}
}

func TestAnswersRightAfterBindingArePassedOn(t *testing.T) {
	for _, answer := range []error{apierrors.NewTooManyRequests("busy", 1), apierrors.NewForbidden(configMapsV1.GroupResource(), "one", errors.New("exceeded quota"))} {
		for call, err := range admissionCalls(t, answer, busyFor, busyFor) {
			if !errors.Is(err, answer) {
				t.Errorf("%s: got %v, want %v", call, err, answer)
			}
		}
	}
}
