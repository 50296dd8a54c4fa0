package agent

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// successorWait is more than another replica takes to find the Lease free: renewPeriod with its jitter.
	successorWait = 5 * time.Second
	successorPoll = 250 * time.Millisecond
	// stopTimeout fits into the chart's grace period, and is enough for thousands of instances.
	stopTimeout = 50 * time.Second
)

var stopped = api.Problem{Reason: api.ReasonAgentStopped, Message: "the agent has stopped"}

// reportStop ends Ready of all objects, unless another replica leads. A leader that comes later gets each of these writes as an event,
// and reverts it.
func (c *controller) reportStop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	first, err := c.otherLeader(ctx)
	if err != nil {
		return
	}
	go func() {
		defer cancel()
		for concurrent.Sleep(ctx, successorPoll) == nil {
			if now, err := c.otherLeader(ctx); err != nil || now != "" && now != first {
				return
			}
		}
	}()
	patience := successorWait
	if first != "" { // it has crashed, unless it renews the Lease
		patience = leaseDuration
	}
	if concurrent.Sleep(ctx, patience) != nil {
		return
	}
	var errs []error
	for _, connection := range c.directory.allConnections() {
		connection.ResourceVersion = "" // the cache no longer follows
		errs = append(errs, c.setReady(ctx, api.Connections, &connection.ObjectMeta, api.Status{}, readyUnless(stopped, "")))
	}
	for _, binding := range c.directory.allBindings() {
		binding.ResourceVersion = ""
		errs = append(errs, c.setReady(ctx, resourceOf(binding), &binding.ObjectMeta, api.Status{}, readyUnless(stopped, "")))
	}
	for _, name := range c.directory.managedAPIs() {
		errs = append(errs, c.stopInstances(ctx, name))
	}
	if err := errors.Join(errs...); err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		klog.FromContext(ctx).Error(err, "not all objects say that the agent has stopped")
	}
}

// otherLeader returns the Lease's resourceVersion if another replica holds it. All replicas have the same rights, so none can lead if
// the Lease is forbidden.
func (c *controller) otherLeader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	lease, err := c.typed.CoordinationV1().Leases(c.Namespace).Get(ctx, api.Name, metav1.GetOptions{})
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if holder := lease.Spec.HolderIdentity; holder == nil || *holder == "" || *holder == c.Replica {
		return "", nil
	}
	return lease.ResourceVersion, nil
}

func (c *controller) stopInstances(ctx context.Context, name string) error {
	installed, err := c.installerOf(name).read(ctx)
	if installed == nil {
		return err
	}
	kind := &instance.Kind{
		Cluster: c.cluster, Resource: schema.ParseGroupResource(name).WithVersion(versionIn(installed)), Problem: stopped,
		Bindings: c.directory.routeOf(name).bindings, ReportsGeneration: reportsGeneration(installed),
	}
	var passes errgroup.Group
	passes.SetLimit(workers)
	_, err = source{client: c.local, resource: kind.Resource, listed: func(object metav1.Object) {
		passes.Go(func() error {
			kind.Sync(ctx, keyOf(object), &instance.Memory{}, func(instance.Side, *unstructured.Unstructured) {})
			return ctx.Err()
		})
	}}.list(ctx)
	return errors.Join(err, passes.Wait())
}
