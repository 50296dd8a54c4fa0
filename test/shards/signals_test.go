package shards

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// The gauges of a shard.
const shardUp, shardRouted = "krop_kcp_shard_up", "krop_kcp_shard_routed"

var shardGauges = regexp.MustCompile(`(?m)^(` + shardUp + `|` + shardRouted + `)\{.*\n`)

// awaitNamed waits until a gauge, a blueprint's condition and krop check name a shard. The blueprint stays ready.
func (s scene) awaitNamed(shard string, problem check.Problem, gauge string) {
	s.Helper()
	s.eventually(func() error {
		return mentions(s.gauges(), fmt.Sprintf("%s{shard=%q} 0", gauge, shard), gauge+`{shard="root"} 1`)
	})
	s.eventually(func() error { return mentions(s.condition("ShardsServing"), `"False"`, shard) })
	s.must(mentions(s.condition("Ready"), `"True"`))
	report, err := bed.Check(s.Context(), "--wait=0")
	s.must(err)
	if !slices.ContainsFunc(report.Differences, func(d check.Difference) bool { return d.Problem == problem && d.Object == "shard "+shard }) {
		s.Errorf("krop check doesn't say %s of %s:\n%s", problem, shard, report)
	}
}

func (s scene) awaitNoneNamed() {
	s.Helper()
	s.eventually(func() error {
		if gauges, condition := s.gauges(), s.condition("ShardsServing"); strings.Contains(gauges, "} 0") || condition != "" {
			return fmt.Errorf("a shard is still named: %s%s", gauges, condition)
		}
		return nil
	})
}

func (s scene) condition(kind string) string {
	s.Helper()
	return s.kubectl(providerOnRoot, "get", "rgd", "projects", "-o", fmt.Sprintf("jsonpath={.status.conditions[?(@.type==%q)]}", kind))
}

func (s scene) gauges() string {
	s.Helper()
	pair, err := bed.PKI().Client(pki.Client, pki.Identity{Name: monitor})
	s.must(err)
	client, err := rest.HTTPClientFor(&rest.Config{Timeout: patience, TLSClientConfig: rest.TLSClientConfig{
		CAFile: bed.PKI().CAFile(pki.Serving), CertFile: pair.CertFile, KeyFile: pair.KeyFile,
	}})
	s.must(err)
	response, err := client.Get(bed.KropURL() + "/metrics")
	s.must(err)
	defer func() { _ = response.Body.Close() }()
	metrics, err := io.ReadAll(response.Body)
	s.must(err)
	return strings.Join(shardGauges.FindAllString(string(metrics), -1), "")
}
