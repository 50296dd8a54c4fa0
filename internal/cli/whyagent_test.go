package cli

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/client/graph"
	agent "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func TestInAClusterANewClaimLeadsToBindInTheWorkspace(t *testing.T) {
	instance := &unstructured.Unstructured{}
	err := yaml.Unmarshal([]byte(`{apiVersion: example.org/v1, kind: App, metadata: {name: a},
  status: {composition: {resources: [{id: a, target: consumer, state: Pending, reason: ClaimNotAccepted}]}}}`), instance)
	if err != nil {
		t.Fatal(err)
	}
	g, err := graph.Of(instance, graph.Options{Resource: "apps"})
	if err != nil {
		t.Fatal(err)
	}
	advice := adviseInCluster(g, instance, "krop")
	if advice.Command != "krop bind PROVIDER_WORKSPACE:apps.example.org" || !strings.Contains(advice.Text, "the workspace that the cluster is connected to") {
		t.Errorf("%+v", advice)
	}
}

func TestOnlyADeletionThatWaitsIsToldToLeaveTheInstanceBehind(t *testing.T) {
	now := metav1.Now()
	for _, reason := range []agent.Reason{agent.ReasonNotServed, agent.ReasonSyncFailed} {
		for _, deleted := range []*metav1.Time{nil, &now} {
			advice := adviseAgent(reason, &metav1.ObjectMeta{DeletionTimestamp: deleted})
			if strings.Contains(advice.Text, agent.AnnotationDeletionPolicy+"=Orphan") != (deleted != nil) {
				t.Errorf("%s, deleted at %v: %s", reason, deleted, advice.Text)
			}
		}
	}
}
