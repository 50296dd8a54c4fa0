package agent

import (
	"errors"
	"net/http"
	"sync"

	"k8s.io/apiserver/pkg/server/healthz"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/internal/agent/instance"
)

var (
	passes = metrics.NewCounterVec(&metrics.CounterOpts{
		Name: "krop_agent_passes_total", Help: "Syncs of instances. The result is Synced, Gone, Outdated or the reason of a problem.", StabilityLevel: metrics.ALPHA,
	}, []string{"result"})
	passDuration = metrics.NewHistogram(&metrics.HistogramOpts{
		Name: "krop_agent_pass_duration_seconds", Help: "Duration of syncs of instances.", StabilityLevel: metrics.ALPHA,
		Buckets: metrics.ExponentialBuckets(0.001, 2, 16),
	})
	instances = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Name: "krop_agent_instances", Help: "Instances in the cluster, by the result of their last sync.", StabilityLevel: metrics.ALPHA,
	}, []string{"api", "result"})
	admissions = metrics.NewCounterVec(&metrics.CounterOpts{
		Name: "krop_agent_admissions_total", Help: "Answers of the webhook: allowed, rejected or unchecked.", StabilityLevel: metrics.ALPHA,
	}, []string{"result"})
	writes = metrics.NewCounterVec(&metrics.CounterOpts{
		Name: "krop_agent_writes_total", Help: "Requests other than reads, to the cluster or a workspace, without those for the Lease.", StabilityLevel: metrics.ALPHA,
	}, []string{"side"})
	connectionReady = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Name: "krop_agent_connection_ready", Help: "1 if a Connection's workspace answers, else 0.", StabilityLevel: metrics.ALPHA,
	}, []string{"connection"})
	isLeader = metrics.NewGauge(&metrics.GaugeOpts{
		Name: "krop_agent_leader", Help: "1 if this replica is the one that syncs, else 0.", StabilityLevel: metrics.ALPHA,
	})
)

// registerMetrics keeps the metrics out of krop serve, which is the same binary.
var registerMetrics = sync.OnceFunc(func() {
	legacyregistry.MustRegister(passes, passDuration, instances, admissions, writes, connectionReady, isLeader)
})

func resultOf(outcome instance.Outcome) string {
	switch {
	case outcome.Gone:
		return "Gone"
	case outcome.Outdated:
		return "Outdated"
	case outcome.Problem.Exists():
		return string(outcome.Problem.Reason)
	default:
		return "Synced"
	}
}

func number(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// probes serves the probes and the metrics. A replica is ready if it can answer the webhook, even if no workspace can be reached: it then
// tells users so.
func (a *agent) probes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/metrics", legacyregistry.Handler())
	healthz.InstallLivezHandler(mux, a.election)
	healthz.InstallReadyzHandler(mux,
		healthz.NamedCheck("caches", func(*http.Request) error {
			if !a.directory.isFilled() {
				return errors.New("the agent's kinds are not listed yet")
			}
			return nil
		}),
		healthz.NamedCheck("certificate", func(*http.Request) error {
			_, err := a.certificate()
			return err
		}))
	return mux
}
