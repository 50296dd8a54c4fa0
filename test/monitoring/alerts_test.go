package monitoring_test

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"go.opendefense.cloud/krop/test/monitoring"
)

// samples are values by series.
type samples map[string]float64

// Times are in seconds. All samples are taken and evaluated at now.
const (
	hour = 3600
	day  = 24 * hour
	now  = 1000 * day
)

func TestAlertsFire(t *testing.T) {
	const (
		size, quota, gib = "krop_storage_size_bytes", "krop_storage_quota_bytes", 1 << 30
		expiring         = `krop_gc_orphans{cause="BindingAbsent", expires="true", instance="a"}`
		atOtherReplica   = `krop_gc_orphans{cause="BindingAbsent", expires="true", instance="b"}`
		kept             = `krop_gc_orphans{cause="BindingAbsent", expires="false", instance="a"}`
		failing, overdue = `krop_operation_conditions{condition="Failing"}`, `krop_operation_conditions{condition="Overdue"}`
		waits            = `krop_blueprint_longest_wait_seconds{provider="p", blueprint="b", `
		stopped          = `krop_blueprint_rollout_stopped{provider="p", blueprint="b", `
		notReady         = `krop_operation_conditions{condition="NotReady"}`
		saved, interval  = "krop_backup_last_success_timestamp_seconds", "krop_backup_interval_seconds"
		serving          = `krop_certificate_expiration_timestamp_seconds{certificate="serving"}`
		authority        = `krop_certificate_expiration_timestamp_seconds{certificate="kcp-ca"}`
	)
	alerts, err := monitoring.Alerts(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		alert string
		given samples
		want  []float64
	}{
		{"KropStorageMemberDown", samples{"krop_storage_members": 3, "krop_storage_healthy_members": 2}, []float64{1}},
		{"KropStorageMemberDown", samples{"krop_storage_members": 3, "krop_storage_healthy_members": 3}, nil},
		{"KropStorageFillsUp", samples{size: 7 * gib, quota: 8 * gib}, []float64{0.875}},
		{"KropStorageFillsUp", samples{size: 6 * gib, quota: 8 * gib}, nil},
		{"KropStorageFillsUp", samples{size: gib, quota: 0}, nil},
		{"KropStorageFillsUp", samples{size: 1.75 * gib}, []float64{0.875}},
		{"KropVolumeFillsUp", samples{"krop_storage_volume_bytes": 8 * gib, "krop_storage_volume_available_bytes": gib}, []float64{0.875}},
		{"KropVolumeFillsUp", samples{"krop_storage_volume_bytes": 8 * gib, "krop_storage_volume_available_bytes": 2 * gib}, nil},
		{"KropBackupOld", samples{saved: now - 3*hour, interval: hour}, []float64{3 * hour}},
		{"KropBackupOld", samples{saved: now - 3*hour, interval: 2 * hour}, nil},
		{"KropBackupOld", samples{saved: now - 3*hour, saved + `{instance="b"}`: now, interval: hour}, nil},
		{"KropBackupOld", samples{saved: now - 3*hour, saved + `{job="other"}`: now, interval: hour}, []float64{3 * hour}},
		{"KropBackupOld", samples{saved: 0, interval: hour}, nil},
		{"KropBackupMissing", samples{saved: 0}, []float64{0}},
		{"KropBackupMissing", samples{saved: now}, nil},
		{"KropBackupMissing", samples{}, nil},
		{"KropCertificateExpiresSoon", samples{serving: now + 6*day, authority: now + 8*day}, []float64{6 * day}},
		{"KropCertificateExpires", samples{serving: now + hour, authority: now + 2*day}, []float64{hour}},
		{"KropCertificateExpires", samples{serving: now - hour}, []float64{-hour}},
		{"KropMemoryFillsUp", samples{"krop_memory_live_bytes": 5 * gib, "krop_memory_limit_bytes": 8 * gib}, []float64{0.625}},
		{"KropMemoryFillsUp", samples{"krop_memory_live_bytes": 4 * gib, "krop_memory_limit_bytes": 8 * gib}, nil},
		{"KropWorkspaceFillsUp", samples{"krop_memory_fullest_workspace_ratio": 0.875}, []float64{0.875}},
		{"KropWorkspaceFillsUp", samples{"krop_memory_fullest_workspace_ratio": 0.75}, nil},
		{"KropShardUnavailable", samples{`krop_kcp_shard_up{shard="a"}`: 0, `krop_kcp_shard_routed{shard="a"}`: 0}, []float64{0}},
		{"KropShardUnavailable", samples{`krop_kcp_shard_up{shard="a"}`: 1, `krop_kcp_shard_routed{shard="a"}`: 0}, []float64{0}},
		{"KropShardUnavailable", samples{`krop_kcp_shard_up{shard="a"}`: 1, `krop_kcp_shard_routed{shard="a"}`: 1}, nil},
		{"KropInstancesBroken", samples{waits + `instance="a"}`: hour, waits + `instance="b"}`: 0}, []float64{hour}},
		{"KropInstancesBroken", samples{waits + `instance="a"}`: 600, waits + `instance="b"}`: 600}, nil},
		{"KropRolloutStopped", samples{stopped + `instance="a"}`: 1, stopped + `instance="b"}`: 1}, []float64{1}},
		{"KropRolloutStopped", samples{stopped + `instance="a"}`: 0}, nil},
		{"KropOrphansExpire", samples{expiring: 2, atOtherReplica: 2, kept: 5}, []float64{2}},
		{"KropOrphansExpire", samples{expiring: 0, kept: 5}, nil},
		{"KropOrphansKept", samples{expiring: 2, kept: 1}, []float64{1}},
		{"KropOrphansKept", samples{expiring: 2, kept: 0}, nil},
		{"KropOperationsFail", samples{failing: 2, overdue: 1}, []float64{2}},
		{"KropOperationsFail", samples{failing: 0, overdue: 1}, nil},
		{"KropOperationsOverdue", samples{failing: 2, overdue: 1}, []float64{1}},
		{"KropOperationsOverdue", samples{failing: 2, overdue: 0}, nil},
		{"KropOperationsNotReady", samples{failing: 2, notReady: 1}, []float64{1}},
		{"KropOperationsNotReady", samples{failing: 2, notReady: 0}, nil},
	} {
		i := slices.IndexFunc(alerts, func(rule rulefmt.Rule) bool { return rule.Alert == c.alert })
		if i < 0 {
			t.Fatalf("there is no alert %s", c.alert)
		}
		if got := c.given.evaluate(t, alerts[i].Expr); !slices.Equal(got, c.want) {
			t.Errorf("%s with %v: %v, want %v", c.alert, c.given, got, c.want)
		}
	}
}

// evaluate asks Prometheus' own engine.
func (s samples) evaluate(t *testing.T, expression string) (values []float64) {
	t.Helper()
	stored := &storage.MockQueryable{MockQuerier: &storage.MockQuerier{SelectMockFunction: s.matching}}
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1000, Timeout: time.Minute})
	query, err := engine.NewInstantQuery(t.Context(), stored, nil, expression, time.Unix(now, 0))
	if err != nil {
		t.Fatal(err)
	}
	defer query.Close()
	result, err := query.Exec(t.Context()).Vector()
	if err != nil {
		t.Fatal(err)
	}
	for _, sample := range result {
		values = append(values, sample.F)
	}
	return values
}

func (s samples) matching(_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	found := &seriesList{SeriesSet: storage.EmptySeriesSet()}
	for name, value := range s {
		metric, err := parser.ParseMetric(name)
		if err != nil {
			return storage.ErrSeriesSet(err)
		}
		if labels.Selector(matchers).Matches(metric) {
			found.series = append(found.series, promql.Series{Metric: metric, Floats: []promql.FPoint{{T: now * 1000, F: value}}})
		}
	}
	return found
}

type seriesList struct {
	storage.SeriesSet
	series []promql.Series
	read   int
}

func (l *seriesList) Next() bool {
	l.read++
	return l.read <= len(l.series)
}

func (l *seriesList) At() storage.Series { return promql.NewStorageSeries(l.series[l.read-1]) }
