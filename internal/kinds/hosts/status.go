package hosts

import (
	"cmp"
	"context"
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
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

// setStatus takes the result of a probe. problem is nil if that has succeeded.
func setStatus(host *v1alpha1.Host, contact hostaccess.Contact, problem *hostaccess.Problem, provider kinds.Provider) {
	state, reason, message := kinds.Ready, v1alpha1.ReasonConnected, "the cluster answers"
	if problem != nil {
		state, reason, message = kinds.Reconciling, problem.Reason, problem.Message
	}
	status := &host.Status
	status.ObservedGeneration, status.Version, status.ProviderLostAt = host.Generation, cmp.Or(contact.Version, status.Version), provider.LostAt
	kinds.SetState(&status.Conditions, host.Generation, state, reason, message)
}

// report logs, counts and stores the status. Only one replica stores it, since they may not all reach the cluster.
func (f *reconciler) report(ctx context.Context, host *v1alpha1.Host) error {
	if ready := kinds.ReadyOf(host.Status.Conditions); ready.Reason != f.reason {
		klog.FromContext(ctx).Info("host has changed its state", "reason", ready.Reason+": "+ready.Message)
		f.count(ready.Reason)
	}
	if !f.Owns(f.loop.Key.Cluster) {
		return nil
	}
	return f.objects.Report(ctx, host)
}

// count moves the Host to another reason in the metric, or takes it out.
func (f *reconciler) count(reason string) {
	if f.reason != "" {
		hostsByReason.WithLabelValues(f.reason).Dec()
	}
	if f.reason = reason; reason != "" {
		hostsByReason.WithLabelValues(reason).Inc()
	}
}
