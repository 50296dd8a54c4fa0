package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
)

// addChart does what helm package does, with the version of the release and the time of its commit.
func (r *release) addChart(folder string) error {
	chart, err := loader.Load(folder)
	if err != nil {
		return fmt.Errorf("reading the chart: %w", err)
	}
	tag, modified := tagOf(r.Info), created(r.Info).Time
	chart.Metadata.Version, chart.Metadata.AppVersion = strings.TrimPrefix(tag, "v"), tag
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
