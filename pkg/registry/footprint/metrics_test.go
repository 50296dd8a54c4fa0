package footprint

import (
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/component-base/metrics/testutil"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

func TestTheLogNamesEachWorkspaceThatFillsItsBudget(t *testing.T) {
	b := New(Config{PerWorkspace: 1000, OfWorkspace: map[string]int64{"raised": 9000}, Programs: func(of logicalcluster.Name) Programs {
		return map[logicalcluster.Name]Programs{"near": {Earlier: []*engine.Program{{CompiledBytes: 400}}}}[of]
	}})
	b.ledger.replace(map[etcd.ObjectKey]measured{
		{Cluster: "over"}: {bytes: 2000}, {Cluster: "near"}: {bytes: 500}, {Cluster: "small"}: {bytes: 100}, {Cluster: "raised"}: {bytes: 3000},
	}, 1)
	var log strings.Builder
	b.report(klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log)))))
	for text, want := range map[string]bool{`"over" bytes=2000 budget=1000`: true, `"near" bytes=900`: true, "small": false, "raised": false} {
		if strings.Contains(log.String(), text) != want {
			t.Errorf("want %q in the log: %t, got:\n%s", text, want, log.String())
		}
	}
	if got, err := testutil.GetGaugeMetricValue(fullestGauge); err != nil || got != 2 {
		t.Errorf("the fullest workspace has %v of its budget, %v", got, err)
	}
}

func TestTheLogNamesABudgetOfAnUnknownWorkspace(t *testing.T) {
	b := New(Config{OfWorkspace: map[string]int64{"raised": 9000, "mistyped": 9000}})
	b.ledger.replace(map[etcd.ObjectKey]measured{{Cluster: "raised"}: {bytes: 3000}}, 1)
	var log strings.Builder
	b.reportUnusedBudgets(klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log)))))
	if !strings.Contains(log.String(), `"mistyped"`) || strings.Contains(log.String(), "raised") {
		t.Errorf("want only the mistyped id in the log, got:\n%s", log.String())
	}
}
