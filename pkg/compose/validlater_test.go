package compose_test

import (
	"strconv"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const validLater = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec: {names: "[]string"}
    status:
      endpoint: ${string(pipeline.status.endpoint)}
  pipeline:
    composite: {}
    steps:
    - {name: render, function: renderer}
  resources:
  - id: configs
    produced: {apiVersion: v1, kind: ConfigMap}
`

func TestAChildThatIsNotValidYetCausesNoRetryUntilItsSiblingsAreReady(t *testing.T) {
	f, fn := newPipeline(t, validLater, "early", "late")
	verdict := engine.VerdictNone
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		answer.Objects["late"].Object.SetLabels(map[string]string{"id": "<no value>"})
		answer.Objects["early"] = engine.DesiredObject{Object: answer.Objects["early"].Object, Ready: verdict}
	})
	f.write()
	f.expectChildren(0, "early")
	if err := f.reconcile().Err; err != nil {
		t.Errorf("the controller would try again for: %v", err)
	}
	f.expectBlocked(v1alpha1.SummaryInProgress, "is not valid yet")

	verdict = engine.VerdictReady
	f.reconcile()
	f.expectBlocked(v1alpha1.SummaryError, v1alpha1.ConditionStalled)
}

func TestAValueThatOnlyPassesThroughTheStatusNeedsNoSibling(t *testing.T) {
	f, fn := newPipeline(t, validLater, "late")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		if _, found, _ := unstructured.NestedString(call.Instance.Object, "status", "endpoint"); !found {
			answer.Objects["late"].Object.SetLabels(map[string]string{"id": "<no value>"})
		}
		answer.Ready = engine.VerdictReady
	})
	f.write()
	f.expectChildren(0, "late")
	f.expectBlocked(v1alpha1.SummaryActive, v1alpha1.ReasonAllReady)
}

func TestAnInvalidChildIsRejectedAlthoughTheStatusNeverSettles(t *testing.T) {
	for name, period := range map[string]int{"alternates": 2, "counts": 1000} {
		t.Run(name, func(t *testing.T) {
			f, fn := newPipeline(t, validLater, "late")
			fn.edit(func(_ *engine.Call, answer *engine.Answer) {
				answer.Objects["late"].Object.SetLabels(map[string]string{"id": "<no value>"})
				answer.Status["endpoint"] = strconv.Itoa(fn.calls % period)
			})
			if _, err := f.composer.Preflight(t.Context(), f.request()); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "<no value>") {
				t.Errorf("got %v, want the child's error", err)
			}
		})
	}
}
