package integration

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	agentapi "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// plainGroup is as long as authoringGroup, so that one can replace the other in protobuf. It begins alike for messages that cut it off.
const plainGroup = "authoring.example.net"

// differencesInCluster are those of a workspace that a cluster has too.
var differencesInCluster = []string{"a child would be rejected", "reserved metadata", "krop's finalizer"}

// compareThroughAgent has the cluster serve the kind Pool twice: by the agent, and by a plain definition in another group.
func compareThroughAgent(t *testing.T, cluster *testbed.Cluster) {
	provider, consumer, admin := theOffers(t), newUser(t, "alike-agent"), as(t, cluster.Admin)
	provider.publishesPools("Pool")
	consumer.kubectl("krop", "bind", "root:offers:pools."+authoringGroup, "--timeout=2m")
	_, err := cluster.Kubectl().Apply(t.Context(), strings.ReplaceAll(provider.poolDefinition(), authoringGroup, plainGroup))
	must(t, err)
	connectCluster(t, cluster, consumer.user)
	must(t, gitopsRetry(admin.user, "get", "pools."+plainGroup, "--chunk-size=0")) // pages are served before the cache is filled
	page, err := os.ReadFile(filepath.Join(checkout, "docs", "reference", "differences.md"))
	must(t, err)
	_, page, _ = bytes.Cut(page, []byte("## In a connected cluster"))
	synced := newPoolClient(admin)
	plain := synced
	plain.group = plainGroup
	for _, request := range poolRequests() {
		eventually(t, "the agent has nothing left to write", synced.allSynced)
		got, want := synced.send(request), plain.send(request)
		differs := slices.Contains(differencesInCluster, request.difference)
		switch diff := cmp.Diff(want, got); {
		case (differs || request.difference == "") && got.Code != request.code:
			t.Errorf("%+v: the agent's kind answers %v, and the CRD %v", request, got, want)
		case !differs && diff != "":
			t.Errorf("%+v (-CRD +agent):\n%s", request, diff)
		case differs && (diff == "" || want.Code != request.crdCode):
			t.Errorf("%+v: the difference has changed: the CRD answers %v", request, want)
		case differs && !bytes.Contains(page, []byte(request.difference)):
			t.Errorf("docs/reference/differences.md lacks %q for clusters", request.difference)
		}
	}
}

// allSynced keeps the agent's writes from outdating the resourceVersion of the next request.
func (c poolClient) allSynced() error {
	pools, err := c.in(authored("pools")).List(c.t.Context(), metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, pool := range pools.Items {
		isLiving := pool.GetDeletionTimestamp() == nil
		isReady := testbed.ConditionIs(&pool, "Ready", "True") == nil && fieldIs(&pool, pool.GetGeneration(), "status", "observedGeneration") == nil
		if isLiving != slices.Contains(pool.GetFinalizers(), agentapi.Finalizer) || isLiving && !isReady {
			return fmt.Errorf("not synced: %v", pool.Object)
		}
	}
	return nil
}
