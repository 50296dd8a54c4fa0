package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/test/testbed"
)

// folderWith has these names in one subfolder.
func folderWith(t *testing.T, subfolder string, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		if err := os.MkdirAll(filepath.Join(dir, subfolder, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAFolderKeepsItsHost(t *testing.T) {
	for name, test := range map[string]struct {
		data      []string
		built     string
		workspace bool
	}{
		"new":                               {built: kubernetes},
		"never started":                     {built: kubernetes, data: []string{"pki", "config"}},
		"with a cluster":                    {built: kubernetes, data: []string{"kcp-etcd", "krop", "host"}},
		"with a workspace":                  {built: kubernetes, data: []string{"kcp-etcd", "krop"}, workspace: true},
		"new, and no Kubernetes":            {workspace: true},
		"with a cluster, but no Kubernetes": {data: []string{"kcp-etcd", "krop", "host"}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := withHost(testbed.Options{Dir: folderWith(t, "data", test.data...), Checkout: folderWith(t, "bin", test.built)})
			said := banner(got, extras{})
			if err != nil || got.HostInKCP != test.workspace || got.Workloads == test.workspace || strings.Contains(said, "root:host") != test.workspace {
				t.Errorf("HostInKCP is %t, Workloads %t, and the user reads %q: %v", got.HostInKCP, got.Workloads, said, err)
			}
		})
	}
}

func TestOperatorsOnAWorkspaceAreRejectedWithTheWayOut(t *testing.T) {
	dir := folderWith(t, "data", "kcp-etcd")
	_, err := withHost(testbed.Options{Dir: dir, Checkout: folderWith(t, "bin", kubernetes), Operators: true})
	if err == nil || !strings.Contains(err.Error(), "krop-playground clean --dir "+advice.ShellWord(dir)) {
		t.Error(err)
	}
}

func TestAFlagWhoseProgramIsMissingNamesTheCommandThatBuildsIt(t *testing.T) {
	for want, test := range map[string]struct {
		options testbed.Options
		with    extras
	}{
		"make playground":                  {options: testbed.Options{Workloads: true}},
		"make playground OPERATORS=1":      {options: testbed.Options{Workloads: true, Operators: true}},
		"make playground TOPOLOGY=sharded": {options: testbed.Options{Topology: testbed.Sharded}},
		"make playground CLUSTER=1":        {with: extras{cluster: true}},
		"make playground FUNCTIONS=1":      {with: extras{functions: true}},
	} {
		test.options.Checkout = t.TempDir()
		if err := checkPrograms(test.options, test.with); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
