package integration

import (
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// The tests of Helm and Flux, and the comparison with a custom resource, share one cluster.
func TestLongAnInstanceMeansTheSameInACluster(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t, "same-cluster")
	t.Run("GitOps", func(t *testing.T) { gitopsThroughAgent(t, cluster) })
	t.Run("Application", func(t *testing.T) {
		consumer := newApplicationConsumer(t, "clusterapps")
		connectCluster(t, cluster, consumer.user)
		helmManagesApplication(t, cluster.Admin, consumer.application("cluster-blog"))
	})
	t.Run("CustomResource", func(t *testing.T) { compareThroughAgent(t, cluster) })
}

func gitopsThroughAgent(t *testing.T, cluster *testbed.Cluster) {
	must(t, gitopsReady())
	consumer := bed.NewConsumer(t, "gitops-connected", gitopsProvider)
	must(t, gitopsBind(consumer, "nets", "teams", "apps", "sites"))
	connectCluster(t, cluster, consumer)
	for space, run := range map[string]func(*testing.T, gitopsScene){
		"plain":    gitopsHelmUpgradesAndRollsBackAnInstance,
		"unready":  gitopsANewInstanceIsNeverTakenForReady,
		"paused":   gitopsToolsWaitForAPausedChange,
		"failed":   gitopsFluxFailsEarlyForAFailedInstance,
		"replaced": gitopsReplacingAnInstanceCausesNoWarning,
		"order":    gitopsAnInstanceWaitsForTheNamespaceOfAnother,
		"stale":    gitopsOneCommitCorrectsAnObjectAndAddsItsReader,
		"renamed":  gitopsARenamedInstanceWaitsForTheNameOfItsChild,
		"force":    gitopsForceDeletesNoDataForANameThatIsTaken,
		"sets":     gitopsASetIsDeletedInAnyOrder,
		"dropped":  gitopsADroppedInstanceKeepsItsChildrenWhileItIsUsed,
	} {
		t.Run(space, func(t *testing.T) {
			t.Parallel()
			s := newGitopsScene(t, cluster.Admin, space)
			s.remote = new(newGitopsScene(t, consumer, space))
			run(t, s)
		})
	}
}
