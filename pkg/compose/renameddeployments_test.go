package compose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const withRenamedDeployment = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string, wanted: boolean}}
  resources:
  - id: web
    includeWhen: ["${schema.spec.wanted}"]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: "${schema.spec.name}"}
      spec:
        strategy: {%s}
        selector: {matchLabels: {app: web}}
        template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}
`

func newRenamedDeployment(t *testing.T, strategy string) *fixture {
	t.Helper()
	t.Parallel()
	f := newFixture(t, fmt.Sprintf(withRenamedDeployment, strategy), map[string]any{"name": "old", "wanted": true})
	f.write()
	return f
}

func (f *fixture) expectDeployments(want ...string) {
	f.Helper()
	list, err := f.client.AppsV1().Deployments(f.consumerNamespace).List(f.Context(), metav1.ListOptions{})
	f.succeeds(err)
	var got []string
	for _, deployment := range list.Items {
		if deployment.DeletionTimestamp == nil {
			got = append(got, deployment.Name)
		}
	}
	if !slices.Equal(got, want) {
		f.Errorf("the Deployments are %v, want %v", got, want)
	}
}

func TestARenamedDeploymentStaysUntilItsSuccessorHasPods(t *testing.T) {
	f := newRenamedDeployment(t, "")
	f.succeeds(f.update(map[string]any{"name": "web"}))
	f.expectDeployments("old", "web")
	f.finishRollout(0)
	f.expectDeployments("old", "web")
	f.expectOnlyReads()
	f.finishRollout(1)
	f.expectDeployments("web")
}

func TestARenamedDeploymentGoesWhenItIsSwitchedOff(t *testing.T) {
	f := newRenamedDeployment(t, "")
	f.succeeds(f.update(map[string]any{"name": "web"}))
	f.succeeds(f.update(map[string]any{"wanted": false}))
	f.expectDeployments()
}

func TestARenamedDeploymentGoesAtOnceIfGenerationsMustNotOverlap(t *testing.T) {
	for _, strategy := range []string{"type: Recreate", "rollingUpdate: {maxSurge: 0, maxUnavailable: 1}", "rollingUpdate: {maxSurge: 0%, maxUnavailable: 1}"} {
		t.Run(strategy, func(t *testing.T) {
			f := newRenamedDeployment(t, strategy)
			f.succeeds(f.update(map[string]any{"name": "web"}))
			f.expectDeployments("web")
		})
	}
}

func TestADeploymentWhoseResourceHasGoneStaysForANewerOne(t *testing.T) {
	f := newRenamedDeployment(t, "")
	_, old := f.live("web")
	time.Sleep(time.Until(old.GetCreationTimestamp().Add(time.Second))) // servers note creations in seconds
	f.program = f.compile(strings.NewReplacer("id: web", "id: next", `"${schema.spec.name}"`, "web", "%s", "").Replace(withRenamedDeployment))
	if _, planned := f.changes(); !slices.Contains(planned, "web Delete old") {
		t.Errorf("the plan is %v", planned)
	}
	f.reconcile()
	f.expectDeployments("old", "web")
	f.patchChild("next", `{"status":{"observedGeneration":1,"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1}}`, "status")
	f.reconcile()
	f.expectDeployments("web")
}
