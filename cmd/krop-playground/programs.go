package main

import (
	"fmt"
	"os"
	"path/filepath"

	"go.opendefense.cloud/krop/test/testbed"
)

// kubernetes stands for all programs of a cluster. kube-apiserver does not: make test builds it alone.
const kubernetes = "kube-controller-manager"

func inBin(options testbed.Options, program string) string {
	return filepath.Join(options.Checkout, "bin", program)
}

func isBuilt(options testbed.Options, program string) bool {
	_, err := os.Stat(inBin(options, program))
	return err == nil
}

// checkPrograms runs before any server starts, and names the command that builds what a flag needs.
func checkPrograms(options testbed.Options, with extras) error {
	for _, need := range []struct {
		applies                bool
		who, program, variable string
	}{
		{options.Operators, "--operators", "operators", " OPERATORS=1"},
		{with.cluster, "--cluster", kubernetes, " CLUSTER=1"},
		{with.functions, "--functions", string(testbed.GoTemplating), " FUNCTIONS=1"},
		{with.functions, "--functions", "registry", " FUNCTIONS=1"},
		{options.Workloads, "the host cluster", kubernetes, ""},
		{options.Topology == testbed.Production || options.Topology == testbed.Sharded, "--topology", "kcp-front-proxy", " TOPOLOGY=" + string(options.Topology)},
	} {
		if need.applies && !isBuilt(options, need.program) {
			return fmt.Errorf("%s needs %s, which is missing. To build and start it, run this in a clone of krop's repository: make playground%s",
				need.who, inBin(options, need.program), need.variable)
		}
	}
	return nil
}
