package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"sigs.k8s.io/yaml"
)

// stampChart sets the versions of a chart, and with them the tag of its image.
func stampChart(chart *chartv2.Metadata, tag string) {
	chart.Version, chart.AppVersion = strings.TrimPrefix(tag, "v"), tag
}

// readStamped reads files and folders of the checkout. The charts in charts/ get the versions of the packaged ones.
func readStamped(tag string, names ...string) ([]entry, error) {
	entries, err := readEntries(".", names...)
	if err != nil {
		return nil, err
	}
	for i, file := range entries {
		if isChart, _ := path.Match("charts/*/Chart.yaml", file.name); !isChart {
			continue
		}
		chart, err := chartutil.LoadChartfile(file.name)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", file.name, err)
		}
		stampChart(chart, tag)
		if entries[i].content, err = yaml.Marshal(chart); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// addChart does what helm package does, with the version of the release and the time of its commit.
func (r *release) addChart(folder string) error {
	chart, err := loader.Load(folder)
	if err != nil {
		return fmt.Errorf("reading the chart: %w", err)
	}
	tag, modified := tagOf(r.Info), created(r.Info).Time
	stampChart(chart.Metadata, tag)
	chart.ModTime, chart.SchemaModTime = modified, modified
	for _, file := range slices.Concat(chart.Raw, chart.Templates, chart.Files) {
		file.ModTime = modified
	}
	saved, err := chartutil.Save(chart, r.scratch)
	if err != nil {
		return fmt.Errorf("packing the chart: %w", err)
	}
	content, err := os.ReadFile(saved)
	if err != nil {
		return err
	}
	_, err = r.add(filepath.Base(saved), content)
	return err
}
