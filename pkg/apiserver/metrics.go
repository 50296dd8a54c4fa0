package apiserver

import (
	"strings"
	"sync"

	compbasemetrics "k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Labels for the kinds of all providers, so that the number of time series grows with neither providers nor consumers.
const (
	instancesLabel  = "instances"
	blueprintsLabel = "resourcegraphdefinitions"
)

type metricLabels struct{ group, version, resource string }

func metricLabelsFor(served *registry.Served) metricLabels {
	if served.Program == nil {
		gvr := served.Kind.GVR()
		return metricLabels{group: gvr.Group, version: gvr.Version, resource: blueprintsLabel}
	}
	return metricLabels{group: v1alpha1.GroupVersion.Group, version: v1alpha1.GroupVersion.Version, resource: instancesLabel}
}

// sumsByKind are the metrics of k8s.io/apiserver that have a label for group, version, resource or subresource, and that can be
// summed up over kinds.
var sumsByKind = []string{
	"apiserver_cache_list_fetched_objects_total",
	"apiserver_cache_list_returned_objects_total",
	"apiserver_cache_list_total",
	"apiserver_init_events_total",
	"apiserver_longrunning_requests",
	"apiserver_request_aborts_total",
	"apiserver_request_body_size_bytes",
	"apiserver_request_duration_seconds",
	"apiserver_request_sli_duration_seconds",
	"apiserver_request_slo_duration_seconds",
	"apiserver_request_terminations_total",
	"apiserver_request_total",
	"apiserver_requested_deprecated_apis",
	"apiserver_response_sizes",
	"apiserver_selfrequest_total",
	"apiserver_storage_consistency_checks_total",
	"apiserver_storage_decode_errors_total",
	"apiserver_storage_events_received_total",
	"apiserver_storage_list_evaluated_objects_total",
	"apiserver_storage_list_fetched_objects_total",
	"apiserver_storage_list_returned_objects_total",
	"apiserver_storage_list_total",
	"apiserver_terminated_watchers_total",
	"apiserver_watch_cache_consistent_read_total",
	"apiserver_watch_cache_events_dispatched_total",
	"apiserver_watch_cache_events_received_total",
	"apiserver_watch_cache_initializations_total",
	"apiserver_watch_cache_read_wait_seconds",
	"apiserver_watch_events_sizes",
	"apiserver_watch_events_total",
	"apiserver_watch_filtered_events_total",
	"apiserver_watch_list_duration_seconds",
	"etcd_bookmark_total",
	"etcd_request_duration_seconds",
	"etcd_request_errors_total",
	"etcd_requests_total",
	"watch_cache_capacity_decrease_total",
	"watch_cache_capacity_increase_total",
}

// gaugesByKind are those whose sum over kinds makes no sense. They are disabled.
var gaugesByKind = []string{
	"apiserver_resource_objects",
	"apiserver_resource_size_estimate_bytes",
	"apiserver_storage_objects",
	"apiserver_watch_cache_resource_version",
	"apiserver_watch_shards_total",
	"etcd_bookmark_counts",
	"watch_cache_capacity",
}

// sumsByRule are the metrics of admission whose labels have names or codes that providers choose.
var sumsByRule = []string{
	"apiserver_admission_match_condition_evaluation_errors_total",
	"apiserver_admission_match_condition_evaluation_seconds",
	"apiserver_admission_match_condition_exclusions_total",
	"apiserver_admission_webhook_admission_duration_seconds",
	"apiserver_admission_webhook_fail_open_count",
	"apiserver_admission_webhook_rejection_count",
	"apiserver_admission_webhook_request_total",
	"apiserver_mutating_admission_policy_check_duration_seconds",
	"apiserver_mutating_admission_policy_check_total",
	"apiserver_validating_admission_policy_check_duration_seconds",
	"apiserver_validating_admission_policy_check_total",
}

var waitingRequests = compbasemetrics.NewGaugeVec(&compbasemetrics.GaugeOpts{
	Namespace: "krop", Subsystem: "apiserver", Name: "waiting_requests",
	Help:           "Requests that wait because too many reads or writes are running.",
	StabilityLevel: compbasemetrics.ALPHA,
}, []string{"slots"})

// The results of watchTickets.
const ticketIssued, ticketSpent, ticketRejected, ticketFailed = "issued", "spent", "rejected", "failed"

var watchTickets = compbasemetrics.NewCounterVec(&compbasemetrics.CounterOpts{
	Namespace: "krop", Subsystem: "apiserver", Name: "watch_tickets_total",
	Help:           "Tickets of redirected watches: issued, spent, rejected, or failed if one could not be issued or checked.",
	StabilityLevel: compbasemetrics.ALPHA,
}, []string{"result"})

var boundOnce sync.Once

// boundMetrics makes the library replace all other values of those labels by "unexpected". It has to be called before the metrics
// are used, and holds for the process.
func boundMetrics() {
	boundOnce.Do(func() {
		legacyregistry.MustRegister(waitingRequests)
		for _, slots := range []string{readSlots, writeSlots} {
			waitingRequests.WithLabelValues(slots) // a series that is missing looks like a krop that is
		}
		legacyregistry.MustRegister(watchTickets)
		for _, result := range []string{ticketIssued, ticketSpent, ticketRejected, ticketFailed} {
			watchTickets.WithLabelValues(result)
		}
		allowed := map[string]string{
			"group":       "," + v1alpha1.GroupVersion.Group,
			"version":     "," + v1alpha1.GroupVersion.Version,
			"resource":    strings.Join([]string{"", instancesLabel, blueprintsLabel}, ","),
			"subresource": strings.Join([]string{"", statusSubresource, wire.LogSubresource, wire.ExecSubresource, wire.PortForwardSubresource, wire.RunSubresource}, ","),
		}
		lists := map[string]string{}
		for _, metric := range sumsByKind {
			for label, values := range allowed {
				lists[metric+","+label] = values
			}
		}
		const codes = "0,200,400,403,422,500,503"
		for _, metric := range sumsByRule {
			for label, values := range map[string]string{"name": "", "policy": "", "policy_binding": "", "code": codes, "rejection_code": codes} {
				lists[metric+","+label] = values
			}
		}
		compbasemetrics.SetLabelAllowList(lists)
		compbasemetrics.SetDisabledMetrics(gaugesByKind)
	})
}
