package plane

import (
	"context"
	"errors"
	"net/url"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestAServersFailureIsTransientUnlessItIsAboutTheObject(t *testing.T) {
	for message, want := range map[string]bool{
		`failed calling webhook "policy.example.org"`: true,
		"etcdserver: leader changed":                  true,
		"etcdserver: request is too large":            false,
		untypedPatch + ": .spec.size: expected a map": false,
		removedVersion + ": example.org/v1":           false,
	} {
		if got := IsTransient(apierrors.NewInternalError(errors.New(message))); got != want {
			t.Errorf("%s: got %t", message, got)
		}
	}
	for code, want := range map[int]bool{403: false, 422: false, 429: true, 502: true, 503: true, 504: true} {
		if got := IsTransient(apierrors.NewGenericServerResponse(code, "POST", schema.GroupResource{}, "", "", 0, true)); got != want {
			t.Errorf("%d: got %t", code, got)
		}
	}
}

func TestOnlyAPlaneThatHasAnsweredNothingIsNotReachable(t *testing.T) {
	host, provider := &server{target: v1alpha1.TargetHost}, &server{target: v1alpha1.TargetProvider}
	work := BeginWork(t.Context())
	ended, cancel := context.WithDeadline(work, time.Time{})
	defer cancel()
	late := &url.Error{Op: "Post", Err: context.DeadlineExceeded}
	if err := host.judge(work, true, nil); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ got, want error }{
		"it has answered":           {host.judge(ended, true, late), ErrOutOfTime},
		"it was not asked":          {provider.judge(ended, false, ended.Err()), ErrOutOfTime},
		"it has answered nothing":   {provider.judge(ended, true, late), ErrNotReachable},
		"one call has had its time": {host.judge(work, true, late), ErrNotReachable},
	} {
		if !errors.Is(c.got, c.want) || !IsTransient(c.got) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}
