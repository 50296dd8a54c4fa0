package manual_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/test/manual"
)

var (
	workloadKind = regexp.MustCompile(`kind: (Deployment|StatefulSet|DaemonSet|Job|CronJob|Pod)\b`)
	wholeObject  = regexp.MustCompile(`(?m)^kind: (ResourceGraphDefinition|Operation|Composition)$`)
	computedList = regexp.MustCompile(`(?m)\b(env|envFrom): \$\{.*$`)
	expression   = regexp.MustCompile(`\$\{[^}]*\}|\{\{.*?\}\}`)
)

// Readers copy these workloads, and simulated nodes would not show what they lack.
func TestWorkloadsThatReadersCopyHaveProbesAndRequests(t *testing.T) {
	for _, folder := range []string{"examples", "docs", "internal/cli/starter"} {
		checked := 0
		err := fs.WalkDir(os.DirFS("../.."), folder, func(file string, _ fs.DirEntry, err error) error {
			for _, text := range manifestsIn(t, file) {
				checked += checkWorkloads(t, file, text)
			}
			return err
		})
		if err != nil || checked == 0 {
			t.Errorf("%s has %d containers: %v", folder, checked, err)
		}
	}
}

// manifestsIn leaves out the excerpts in pages and in test cases.
func manifestsIn(t *testing.T, file string) (texts []string) {
	t.Helper()
	if !slices.Contains([]string{".yaml", ".tmpl", ".md"}, path.Ext(file)) || strings.HasSuffix(file, ".case.yaml") {
		return nil
	}
	page, err := manual.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	switch path.Ext(file) {
	case ".yaml":
		return []string{page.Text}
	case ".tmpl": // the workload of krop init is commented out
		return []string{strings.ReplaceAll(page.Text, "\n  # ", "\n  ")}
	}
	for _, block := range page.Blocks() {
		if wholeObject.MatchString(block.Text) {
			texts = append(texts, block.Text)
		}
	}
	return texts
}

// checkWorkloads reads lines, since a workload may be in the text of a Go template.
func checkWorkloads(t *testing.T, file, text string) (checked int) {
	t.Helper()
	text = computedList.ReplaceAllString(text, "$1: []")
	lines, serves := strings.Split(expression.ReplaceAllString(text, "1"), "\n"), true
	for i, line := range lines {
		if kind := workloadKind.FindStringSubmatch(line); kind != nil {
			serves = !slices.Contains([]string{"Job", "CronJob", "Pod"}, kind[1])
		}
		if !strings.Contains(line, "containers:") {
			continue
		}
		var pod corev1.PodSpec
		if err := yaml.UnmarshalStrict([]byte(restOfMap(lines[i:])), &pod); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		for _, container := range pod.Containers {
			checked++
			if requests := container.Resources.Requests; requests.Cpu().IsZero() || requests.Memory().IsZero() {
				t.Errorf("%s: container %q must request CPU and memory", file, container.Name)
			}
			if serves && container.ReadinessProbe == nil {
				t.Errorf("%s: container %q needs a readinessProbe", file, container.Name)
			}
		}
	}
	return checked
}

// restOfMap ends before the first line that is indented less than lines[0].
func restOfMap(lines []string) string {
	indent := strings.TrimSuffix(lines[0], strings.TrimLeft(lines[0], " "))
	if end := slices.IndexFunc(lines, func(line string) bool { return line != "" && !strings.HasPrefix(line, indent) }); end >= 0 {
		lines = lines[:end]
	}
	return strings.Join(lines, "\n")
}
