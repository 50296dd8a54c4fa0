// Package podlog reads and follows the logs of an instance's Pods for its consumer. It neither stores nor logs them, and passes on no
// error of the host.
package podlog

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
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
	finder   exposed.Finder
	streams  plane.PodStreams
	slots    *budget.FairSemaphore
	followed *budget.FairSemaphore
}

// NewReader returns a reader of the logs that the finder finds.
func NewReader(finder exposed.Finder, streams plane.PodStreams) *Reader {
	return &Reader{
		finder: finder, streams: streams,
		slots:    budget.NewFairSemaphore(maxRequests, maxRequestsPerConsumer, maxWaiting),
		followed: budget.NewFairSemaphore(maxFollowed, maxFollowedPerConsumer, 0),
	}
}

// tail is one request under way.
type tail struct {
	wire.LogOptions
	found      *exposed.Found
	containers []container
}

// Tail returns printable text of at most wire.MaxLogBytes. Warnings in ctx say what is left out. Errors are for the consumer.
func (r *Reader) Tail(ctx context.Context, key v1alpha1.InstanceKey, options wire.LogOptions) (string, error) {
	ctx, end, err := r.begin(ctx, key)
	if err != nil {
		return "", err
	}
	defer end()
	t, err := r.find(ctx, key, options)
	if err != nil {
		return "", err
	}
	return t.readAll(ctx)
}

// begin waits for a slot, and returns the context for the request's calls.
func (r *Reader) begin(ctx context.Context, key v1alpha1.InstanceKey) (_ context.Context, end func(), _ error) {
	waiting, cancel := context.WithTimeout(ctx, slotPatience)
	defer cancel()
	release, err := r.slots.Acquire(waiting, key.Cluster.String())
	if err != nil {
		return nil, nil, apierrors.NewTooManyRequests("too many logs are being read: try again later", 1)
	}
	ctx, stop := context.WithTimeout(ctx, requestTimeout)
	return ctx, func() { stop(); release() }, nil
}

func (r *Reader) find(ctx context.Context, key v1alpha1.InstanceKey, options wire.LogOptions) (*tail, error) {
	found, err := r.finder.Find(ctx, exposed.Query{Key: key, Exposure: v1alpha1.ExposeLogs, Resource: options.Resource})
	if err != nil {
		return nil, err
	}
	pods, err := r.finder.Pods(ctx, found)
	if err != nil {
		return nil, err
	}
	t := &tail{LogOptions: options, found: found}
	t.containers, err = t.containersOf(ctx, pods)
	return t, err
}
