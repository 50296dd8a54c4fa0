package monitoring_test

import (
	"testing"

	"go.opendefense.cloud/krop/test/monitoring"
)

const checkout = "../.."

func TestPrometheusUnderstandsAllQueries(t *testing.T) {
	queries, err := monitoring.Queries(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for _, query := range queries {
		if metrics, err := query.Metrics(); err != nil || len(metrics) == 0 {
			t.Errorf("%s uses %v: %v", query.Name, metrics, err)
		}
	}
}

// TestEachAlertIsExplained: whoever is woken by one finds out what to do.
func TestEachAlertIsExplained(t *testing.T) {
	alerts, err := monitoring.Alerts(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for _, alert := range alerts {
		if alert.Annotations["action"] == "" {
			t.Errorf("%s doesn't say what to do", alert.Alert)
		}
		if alert.Labels["severity"] == "" || alert.Annotations["summary"] == "" || alert.Annotations["description"] == "" {
			t.Errorf("%s lacks a severity, a summary or a description", alert.Alert)
		}
	}
}
