package apiserver_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

func TestTicketsAreRecordedNowhere(t *testing.T) {
	log, spans := captureLog(t, "10"), tracetest.NewSpanRecorder()
	policy, auditLog := filepath.Join(t.TempDir(), "policy.yaml"), filepath.Join(t.TempDir(), "audit.log")
	if err := os.WriteFile(policy, []byte(strings.Replace(auditPolicy, "Metadata", "RequestResponse", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	all := newReplicas(t)
	all.change = func(c *apiserver.Config) {
		c.Generic.TracerProvider = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans), sdktrace.WithSampler(sdktrace.AlwaysSample()))
	}
	b := all.start(t, "same-origin", func(o *apiserver.Options) { o.Audit.PolicyFile, o.Audit.LogOptions.Path = policy, auditLog })

	location := b.redirected(t, widgetWatch+"&timeoutSeconds=1")
	_, ticket, _ := strings.Cut(location, "ticket=")
	var answers []answer
	for _, path := range []string{
		location, location, location + "%zz", location + ";a", location + "&ticket=other", location + "&timeout=never",
		strings.Replace(location, "ticket=", "%74icket=", 1), strings.Replace(location, "/apis/", "/../", 1), "/livez?ticket=" + ticket,
	} {
		answers = append(answers, b.get(t, nil, path), b.get(t, b.client(t, pki.HostClient, "eve"), path))
	}
	metrics := b.get(t, b.client(t, pki.Client, monitor), "/metrics").body

	for name, record := range map[string]struct {
		read func() string
		has  string
	}{
		"answers": {func() string { return fmt.Sprint(answers) }, "TooManyRequests"},
		"metrics": {func() string { return metrics }, `watch_tickets_total{result="spent"}`},
		"log":     {log.String, "timeout=never"},
		"audit":   {func() string { text, _ := os.ReadFile(auditLog); return string(text) }, "system:krop:watch-ticket"},
		"traces":  {func() string { return fmt.Sprint(tracetest.SpanStubsFromReadOnlySpans(spans.Ended())) }, "/default/widgets"},
	} {
		poll.Within(time.Minute).Contains(t, record.has, record.read)
		if strings.Contains(record.read(), ticket) {
			t.Errorf("the ticket is in the %s", name)
		}
	}
}
