package hosts

import (
	"cmp"
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/clients/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/events"
)

var (
	hostsByReason = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Name: "hosts",
		Help:           "Hosts of providers, by the reason of their condition Ready as this replica finds it.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"reason"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(hostsByReason)
		hostsByReason.WithLabelValues(v1alpha1.ReasonConnected) // so that sums are 0, and not missing
	})
)

// statusOf is a Host's status after a probe. problem is nil if that has succeeded.
func statusOf(host *v1alpha1.Host, contact hostaccess.Contact, problem *hostaccess.Problem, isLost bool) v1alpha1.HostStatus {
	status := *host.Status.DeepCopy()
	status.ObservedGeneration, status.Version = host.Generation, cmp.Or(contact.Version, status.Version)
	ready := metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, ObservedGeneration: host.Generation,
		Reason: v1alpha1.ReasonConnected, Message: "the cluster answers",
	}
	if problem != nil {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionFalse, problem.Reason, problem.Message
	}
	meta.SetStatusCondition(&status.Conditions, ready)
	if !isLost {
		status.ProviderLostAt = nil
	} else if status.ProviderLostAt == nil {
		status.ProviderLostAt = new(metav1.Now().Rfc3339Copy())
	}
	return status
}

func setStatus(object *unstructured.Unstructured, status v1alpha1.HostStatus) (err error) {
	object.Object["status"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&status)
	return err
}

// report logs, counts and stores a status. Only one replica stores it, since they may not all reach the cluster.
func (f *follower) report(ctx context.Context, host *v1alpha1.Host, status v1alpha1.HostStatus) {
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	if ready.Reason != f.reason {
		klog.FromContext(ctx).Info("host has changed its state", "reason", ready.Reason+": "+ready.Message)
		f.count(ready.Reason)
	}
	if !f.Owns(f.key.Cluster) || equality.Semantic.DeepEqual(status, host.Status) {
		return
	}
	stored, err := f.store(ctx, host, status)
	if err != nil {
		klog.FromContext(ctx).V(2).Info("the status of a host is stored with the next probe", "err", err)
		return
	}
	if before := meta.FindStatusCondition(host.Status.Conditions, v1alpha1.ConditionReady); stored != nil && (before == nil || before.Reason != ready.Reason) {
		at := events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: f.key.Cluster}}
		f.Events.Record(at, stored, events.Event{Warning: ready.Status != metav1.ConditionTrue, Reason: ready.Reason, Message: ready.Message})
	}
}

// store returns nil if the Host has another spec by now.
func (f *follower) store(ctx context.Context, host *v1alpha1.Host, status v1alpha1.HostStatus) (*unstructured.Unstructured, error) {
	stored, current, err := f.get(ctx, f.key)
	if err != nil || current.UID != host.UID || current.Generation != host.Generation {
		return nil, err
	}
	next := stored.DeepCopy()
	if err := setStatus(next, status); err != nil {
		return nil, err
	}
	return f.records.Record(ctx, stored, next)
}

// count moves the Host to another reason in the metric, or takes it out.
func (f *follower) count(reason string) {
	if f.reason != "" {
		hostsByReason.WithLabelValues(f.reason).Dec()
	}
	if f.reason = reason; reason != "" {
		hostsByReason.WithLabelValues(reason).Inc()
	}
}
