package footprint

import (
	"strings"
	"testing"

	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
)

func TestTheLogNamesEachWorkspaceThatFillsItsBudget(t *testing.T) {
	b := New(Config{PerWorkspace: 1000})
	b.ledger.replace(map[objectKey]entry{{"over", "a"}: {bytes: 2000}, {"near", "b"}: {bytes: 900}, {"small", "c"}: {bytes: 100}}, 1)
	var log strings.Builder
	b.report(klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log)))))
	for text, want := range map[string]bool{`"over" bytes=2000`: true, `"near" bytes=900`: true, "small": false} {
		if strings.Contains(log.String(), text) != want {
			t.Errorf("want %q in the log: %t, got:\n%s", text, want, log.String())
		}
	}
}
