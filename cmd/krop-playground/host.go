package main

import (
	"fmt"

	"go.opendefense.cloud/krop/pkg/message/advice"
	"go.opendefense.cloud/krop/test/testbed"
)

// withHost keeps the host that the folder has, since krop's children are there. A new folder gets a cluster that runs workloads, or
// a workspace if Kubernetes is not built.
func withHost(options testbed.Options) (testbed.Options, error) {
	isWorkspace := testbed.UsedWithoutCluster(options.Dir)
	if isWorkspace && options.Operators {
		return options, fmt.Errorf("operators need a cluster, but the host in %s is the workspace root:host.\n%s", options.Dir, wayToACluster(options))
	}
	options.Workloads = !isWorkspace && (options.Operators || testbed.UsedWithCluster(options.Dir) || isBuilt(options, kubernetes))
	options.HostInKCP = !options.Workloads
	return options, nil
}

// wayToACluster is for a folder whose host is a workspace.
func wayToACluster(options testbed.Options) string {
	start := "Then start it again."
	if !isBuilt(options, kubernetes) {
		start = "Then run make playground, which compiles Kubernetes."
	}
	return fmt.Sprintf("A folder keeps its host. To get a cluster, delete the playground's data while it is stopped:\n    %s clean --dir %s\n"+
		"%s To keep the data, use another folder instead (--dir, or PLAYGROUND_DIR with make).",
		advice.ShellWord(inBin(options, "krop-playground")), advice.ShellWord(options.Dir), start)
}
