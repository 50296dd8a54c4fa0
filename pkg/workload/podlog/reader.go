// Package podlog reads the last lines of an instance's Pods for its consumer. It neither stores nor logs them, and passes on no
// error of the host.
package podlog

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// maxRequests make one call at a time each. So nodes that hang hold at most a quarter of a host's default calls.
	maxRequests = 16
	// maxRequestsPerConsumer leaves room for other workspaces.
	maxRequestsPerConsumer = 2
	// maxWaiting of a workspace are enough for a team.
	maxWaiting = 10
	// slotPatience and requestTimeout together end before the server's own limit, so that the lines read so far are sent.
	slotPatience   = 5 * time.Second
	requestTimeout = 20 * time.Second
)

// Reader reads logs. Safe for concurrent use.
type Reader struct {
	planes plane.Planes
	slots  *budget.FairSemaphore
}

// NewReader returns a reader of the hosts among the planes.
func NewReader(planes plane.Planes) *Reader {
	return &Reader{planes: planes, slots: budget.NewFairSemaphore(maxRequests, maxRequestsPerConsumer, maxWaiting)}
}

// Request asks for the logs of one instance.
type Request struct {
	wire.LogOptions
	Key v1alpha1.InstanceKey
	// Instance is as it is stored. Only its UID and its inventory are read, which no user can write.
	Instance *unstructured.Unstructured
	// Program is the instance's revision, and Newest the blueprint's. Both must expose a resource, since consumers can pin revisions.
	Program, Newest *engine.Program
}

// tail is one request under way.
type tail struct {
	Request
	inventory v1alpha1.Composition
	host      plane.Plane
}

// Tail returns printable text of at most wire.MaxLogBytes. Warnings in ctx say what is left out. Errors are for the consumer.
func (r *Reader) Tail(ctx context.Context, request Request) (string, error) {
	inventory, err := engine.CompositionOf(request.Instance)
	if err != nil {
		return "", apierrors.NewInternalError(err)
	}
	t := &tail{Request: request, inventory: inventory}
	children, err := t.exposedChildren(ctx)
	if err != nil {
		return "", err
	}
	release, err := r.acquire(ctx, request.Key)
	if err != nil {
		return "", err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if t.host, err = r.hostOf(ctx, request.Key, inventory.Host); err != nil {
		return "", forConsumer(err)
	}
	pods, err := t.podsOf(ctx, children)
	if err != nil {
		return "", err
	}
	containers, err := t.containersOf(ctx, pods)
	if err != nil {
		return "", err
	}
	return t.readAll(ctx, containers)
}

func (r *Reader) acquire(ctx context.Context, key v1alpha1.InstanceKey) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, slotPatience)
	defer cancel()
	if release, err = r.slots.Acquire(ctx, key.Cluster.String()); err != nil {
		return nil, apierrors.NewTooManyRequests("too many logs are being read: try again later", 1)
	}
	return release, nil
}

func (r *Reader) hostOf(ctx context.Context, key v1alpha1.InstanceKey, name string) (plane.Plane, error) {
	return r.planes.OnHost(key.Export.Host(name)).For(ctx, v1alpha1.TargetHost, key.Export, key.Cluster)
}

// forConsumer replaces an error of the host, which may name its nodes, addresses and users.
func forConsumer(err error) error {
	switch {
	case apierrors.IsForbidden(err):
		return apierrors.NewServiceUnavailable("krop may not read Pods or their logs on the host: ask the provider to grant that")
	case apierrors.IsNotFound(err), apierrors.IsBadRequest(err):
		return errGone
	case errors.As(err, new(*budget.Over)):
		return apierrors.NewServiceUnavailable("the host has too many Pods or requests for krop to find the log: try again, or ask the provider")
	default:
		return apierrors.NewServiceUnavailable("the host did not deliver the log: try again, or ask the provider")
	}
}

var errGone = badRequest("the host does not have this log now: its Pod or container may have been replaced")

// badRequest is also the answer if there is no log, as for a Pod. 404 would say that the instance is gone.
func badRequest(message string) error { return apierrors.NewBadRequest(message) }

// atMost returns the first items, and warns if there are more.
func atMost[T any](ctx context.Context, items []T, limit int, what string) []T {
	if len(items) <= limit {
		return items
	}
	warning.AddWarning(ctx, "", fmt.Sprintf("only %d of %d %s are shown", limit, len(items), what))
	return items[:limit]
}
