package compose_test

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// lenientWorkload is ready while any Pod runs, even an old one. The Deployment is written after the ConfigMap.
const lenientWorkload = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {name: string}}
  resources:
  - id: config
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: web, namespace: CONSUMER}, data: {text: first}}
  - id: web
    readyWhen: ["${web.status.availableReplicas > 0}"]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: "${config.metadata.name}", namespace: CONSUMER}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {containers: [{name: web, image: "web:1"}]}
`

// revised is a ready instance of lenientWorkload, with a second revision that has these edits.
type revised struct{ *fixture }

func newRevised(t *testing.T, edits ...string) revised {
	r := revised{newFixture(t, lenientWorkload, map[string]any{"name": "a"})}
	r.program.Revision = 1
	r.write()
	r.hasPods(1, 1)
	r.pass()
	r.program = r.compile(strings.NewReplacer(edits...).Replace(lenientWorkload))
	r.program.Revision = 2
	return r
}

// hasPods plays the Deployment's controller. One of the Pods has the present template.
func (r revised) hasPods(all, available int32) {
	r.Helper()
	client := r.client.AppsV1().Deployments(r.consumerNamespace)
	web, err := client.Get(r.Context(), "web", metav1.GetOptions{})
	r.succeeds(err)
	web.Status = appsv1.DeploymentStatus{
		ObservedGeneration: web.Generation, Replicas: all, UpdatedReplicas: 1, ReadyReplicas: available, AvailableReplicas: available,
		Conditions: []appsv1.DeploymentCondition{
			{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionTrue},
			{Type: appsv1.DeploymentProgressing, Status: corev1.ConditionTrue, Reason: "NewReplicaSetAvailable"},
		},
	}
	_, err = client.UpdateStatus(r.Context(), web, metav1.UpdateOptions{})
	r.succeeds(err)
}

// follow applies the second revision as the loop does, and returns what is stored afterwards.
func (r revised) follow() (v1alpha1.Composition, error) {
	r.Helper()
	request := r.request()
	before, err := engine.CompositionOf(request.Instance)
	r.succeeds(err)
	request.Previous = before.Previous
	if before.GraphRevision == 1 {
		request.Previous = &v1alpha1.PreviousRevision{Revision: 1, Ready: true}
	}
	if _, err := r.composer.Apply(r.Context(), request, r.store); err != nil {
		return v1alpha1.Composition{}, err
	}
	return engine.CompositionOf(r.store.get())
}

func (r revised) expectStability(want v1alpha1.Stability) {
	r.Helper()
	after, err := r.follow()
	r.succeeds(err)
	got := after.Previous.Stability
	if got == nil || after.WorkloadChanged {
		r.Fatalf("the record is %v, and workloadChanged is %t", got, after.WorkloadChanged)
	}
	got.LastTransitionTime = nil
	if *got != want {
		r.Fatalf("got %+v, want %+v", *got, want)
	}
}

func TestAChangedWorkloadMustFinishItsRolloutWhateverReadyWhenSays(t *testing.T) {
	r := newRevised(t, "web:1", "web:2")
	r.expectStability(v1alpha1.Stability{RollingOut: "web"})
	r.hasPods(2, 1)
	r.expectStability(v1alpha1.Stability{RollingOut: "web"})
	if !engine.IsReady(r.store.get()) {
		t.Error("the instance is not ready, although an old Pod serves")
	}
	r.hasPods(1, 1)
	r.expectStability(v1alpha1.Stability{Ready: true})
	r.hasPods(1, 0)
	r.expectStability(v1alpha1.Stability{Relapses: 1, RollingOut: "web"})
	writes := r.store.writes
	r.expectStability(v1alpha1.Stability{Relapses: 1, RollingOut: "web"})
	if r.store.writes != writes {
		t.Error("a pass without news has written the status")
	}
}

func TestARevisionThatChangesNoWorkloadNeedNotStayReady(t *testing.T) {
	r := newRevised(t, "first", "second")
	after, err := r.follow()
	r.succeeds(err)
	if after.GraphRevision != 2 || after.Previous.Stability != nil {
		t.Errorf("revision %d has the record %+v", after.GraphRevision, after.Previous.Stability)
	}
}

func TestAChangedWorkloadIsRememberedIfItsStatusIsLost(t *testing.T) {
	r := newRevised(t, "first", "second", "web:1", "web:2")
	r.store.before = func(next *unstructured.Unstructured) {
		if engine.RevisionOf(next) == 2 {
			r.store.put(r.store.get())
		}
	}
	if _, err := r.follow(); !apierrors.IsConflict(err) {
		t.Fatalf("got %v, want a conflict", err)
	}
	if stored, _ := engine.CompositionOf(r.store.get()); stored.PendingRevision != 2 {
		t.Errorf("the pending revision is %d, want 2", stored.PendingRevision)
	}
	r.store.before = nil
	r.expectStability(v1alpha1.Stability{RollingOut: "web"})
}
