package main

import (
	"testing"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"sigs.k8s.io/yaml"
)

// checkChartVersions is for an archive of the release v1.2.3.
func checkChartVersions(t *testing.T, read func(name string) ([]byte, error)) {
	t.Helper()
	for _, name := range []string{"krop", "krop-agent"} {
		content, err := read("charts/" + name + "/Chart.yaml")
		must(t, err)
		var got chart.Metadata
		must(t, yaml.UnmarshalStrict(content, &got))
		must(t, got.Validate())
		if got.Name != name || got.Version != "1.2.3" || got.AppVersion != "v1.2.3" {
			t.Errorf("the chart %s is:\n%s", name, content)
		}
	}
}
