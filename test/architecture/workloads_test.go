package architecture

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestOnlyOnePackageOfTheCoreNamesKindsOfWorkloads(t *testing.T) {
	named := regexp.MustCompile(`(?i)"(deployment|statefulset|daemonset|replicaset|cronjob|replicationcontroller)s?(\.[a-z]+)?"`)
	err := filepath.WalkDir("../../pkg", func(path string, _ os.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/apis/workloads/") {
			return err
		}
		source, err := os.ReadFile(path)
		if found := named.Find(source); found != nil {
			t.Errorf("%s has %s: ask pkg/apis/workloads", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
