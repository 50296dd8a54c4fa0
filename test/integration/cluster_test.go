package integration

import (
	"sync"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

var startingCluster sync.Mutex

// newCluster starts a consumer's cluster with its agent. That is too costly for any but long tests.
func newCluster(t *testing.T, admin testbed.User) *testbed.Cluster {
	t.Helper()
	startingCluster.Lock()
	defer startingCluster.Unlock()
	cluster, err := bed.StartCluster(t.Context(), admin)
	must(t, err)
	must(t, cluster.StartAgent(t.Context(), 0))
	return cluster
}

// connectCluster runs krop connect, and waits for the ClusterBinding. It has the consumer's name.
func connectCluster(t *testing.T, cluster *testbed.Cluster, consumer testbed.User, args ...string) {
	t.Helper()
	must(t, cluster.Connect(t.Context(), consumer, append([]string{string(consumer)}, args...)...))
	as(t, cluster.Admin).kubectl("wait", "--for=condition=Ready", "clusterbinding/"+string(consumer), "--timeout=2m")
}
