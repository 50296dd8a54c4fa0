package cli_test

import (
	"os"
	"strings"
	"testing"
)

func TestAPublisherIsWarnedOfSettingsThatAreDropped(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("p.yaml", []byte(`---
{apiVersion: krop.opendefense.cloud/v1alpha1, kind: PackageHeader, metadata: {name: p}, spec: {version: 1.0.0}}
---
{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Function, metadata: {name: f}, spec: {image: "a.test/f@sha256:`+strings.Repeat("a", 64)+`", runtime: {egress: true, args: [a]}}}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	if said := run("package", "build", "-f", "p.yaml", "-o", "out"); !strings.Contains(said, "p.yaml:4: warning: spec.runtime.egress") || strings.Contains(said, "Error") {
		t.Error(said)
	}
}
