package blueprint_test

import (
	"context"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

const staged = sized + `
  rollout:
    stages: [{name: staging, namespaces: [test]}, {name: production}]
`

// knowStages is whether all replicas do.
type knowStages bool

func (k knowStages) AllKnowStages(context.Context) (bool, error) { return bool(k), nil }

func TestOnlyTheFirstStagesWaitForOlderReplicas(t *testing.T) {
	s := start(t)
	s.main.Replicas = knowStages(false)
	if _, err := s.tryCreate(t, staged); !apierrors.IsServiceUnavailable(err) {
		t.Fatalf("a new blueprint: %v", err)
	}
	s.create(t, sized)
	if err := s.apply(t, staged); !apierrors.IsServiceUnavailable(err) || !strings.Contains(err.Error(), "finished the upgrade") {
		t.Fatalf("an edit: %v", err)
	}
	s.main.Replicas = knowStages(true)
	s.mustApply(t, staged)
	s.main.Replicas = knowStages(false)
	s.mustApply(t, strings.Replace(staged, "[test]", "[try]", 1))
}

func TestAPlanSaysWhoIsInWhichStage(t *testing.T) {
	s := start(t)
	s.create(t, staged)
	s.addInstance(t)
	answer, _ := s.addField(registry.AskingForChanges(s.ctx), t, &metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
	stages, _, _ := unstructured.NestedSlice(answer.Object, "status", v1alpha1.FieldChanges, "stages")
	if len(stages) != 2 || stages[1].(map[string]any)["instances"] != int64(1) {
		t.Errorf("got %v", stages)
	}
}

// A Package, Flux and Helm go by these conditions.
func TestABlueprintThatWaitsForAnApprovalIsReadyAndNotReconciling(t *testing.T) {
	s := start(t)
	s.create(t, staged)
	s.addInstance(t)
	s.mustApply(t, strings.Replace(staged, "spec.size}", "spec.size + '!'}", 1))
	status := s.get(t).Status
	if status.Rollout.State != v1alpha1.RolloutWaiting || !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionReady) {
		t.Fatalf("got %+v and %+v", status.Rollout, status.Conditions)
	}
	for _, absent := range []string{v1alpha1.ConditionReconciling, v1alpha1.ConditionStalled} {
		if found := meta.FindStatusCondition(status.Conditions, absent); found != nil {
			t.Errorf("got %+v", found)
		}
	}
}

func TestAPlanWarnsOfPatternsThatTakeInstancesPastAnApproval(t *testing.T) {
	s := start(t)
	s.create(t, staged)
	s.addInstance(t)
	s.mustApply(t, strings.Replace(staged, "spec.size}", "spec.size + '!'}", 1))
	for pattern, want := range map[string]string{"try": "", "default": "takes 1 instance out of a stage that waits"} {
		edited, heard := s.stored(t).DeepCopy(), warnings{}
		stages := []any{map[string]any{"name": "staging", "namespaces": []any{pattern}}, map[string]any{"name": "production"}}
		_ = unstructured.SetNestedSlice(edited.Object, stages, "spec", "rollout", "stages")
		ctx := warning.WithWarningRecorder(registry.AskingForChanges(s.ctx), &heard)
		_, _, err := s.main.Update(ctx, "widgets", rest.DefaultUpdatedObjectInfo(edited), nil, nil, false, &metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
		if said := strings.Join(heard, ""); err != nil || !strings.Contains(said, want) || (said == "") != (want == "") {
			t.Errorf("%s: got %q, %v", pattern, said, err)
		}
	}
}
