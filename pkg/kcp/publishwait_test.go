package kcp

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	kcpclientset "github.com/kcp-dev/sdk/client/clientset/versioned"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// lateStatus is a kcp whose controllers give exports and slices their status late.
type lateStatus struct{ at time.Time }

func (l lateStatus) RoundTrip(*http.Request) (*http.Response, error) {
	status := `{}`
	if time.Now().After(l.at) {
		status = `{"identityHash": "abc", "conditions": [{"type": "ResourceValid", "status": "True"}]}`
	}
	body := strings.NewReader(`{"apiVersion": "apis.kcp.io/v1alpha2", "kind": "APIExport", "status": ` + status + `}`)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(body)}, nil
}

func latePublication(delay time.Duration) *publication {
	config := &rest.Config{Host: "https://localhost", QPS: -1, Transport: lateStatus{time.Now().Add(delay)}}
	clients := &workspace{kcp: kcpclientset.NewForConfigOrDie(config), dynamic: dynamic.NewForConfigOrDie(config)}
	return &publication{exportWriter: exportWriter{export: testExport, workspace: clients}}
}

func TestOnlyARequestWaitsForABusyKcpToPublish(t *testing.T) {
	steps := map[string]func(context.Context, *publication) error{
		"identity": func(ctx context.Context, p *publication) error {
			_, err := p.waitForIdentity(ctx)
			return err
		},
		"slice": func(ctx context.Context, p *publication) error {
			slice := p.slice(cachedSlices)
			return slice.await(ctx, slice.hasCachedResource)
		},
	}
	for name, c := range map[string]struct {
		delay               time.Duration
		isRequest, succeeds bool
	}{
		"request":         {delay: busyFor, isRequest: true, succeeds: true},
		"request in vain": {delay: time.Hour, isRequest: true},
		"worker":          {delay: busyFor},
	} {
		for step, await := range steps {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				if c.isRequest {
					ctx = request.WithRequestInfo(ctx, &request.RequestInfo{})
				}
				err := await(ctx, latePublication(c.delay))
				if (err == nil) != c.succeeds || apierrors.IsTimeout(err) == c.succeeds {
					t.Errorf("%s, %s: got %v, want success: %t", name, step, err, c.succeeds)
				}
				if ctx.Err() != nil {
					t.Errorf("%s, %s: no time is left to store the status", name, step)
				}
			})
		}
	}
}
