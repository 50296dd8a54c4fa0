package compose_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const copyingLogin = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {login: string}}
  resources:
  - id: own
    includeWhen: ['${schema.spec.login != ""}']
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.login}", namespace: CONSUMER}, optional: true}
  - id: copy
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: copy, namespace: CONSUMER}, data: "${own.data}"}
`

func TestAnAbsentObjectThatTheSpecNamesIsAWarningAndACondition(t *testing.T) {
	f := newFixture(t, copyingLogin, map[string]any{"login": "first"})
	// absent is the name of the object that both have to report; empty for none.
	expect := func(absent string, isReady bool) {
		t.Helper()
		warnings := fmt.Sprint(f.admit().Warnings)
		instance := f.apply().Instance
		conditions, err := engine.StatusConditions(instance)
		f.succeeds(err)
		told := meta.FindStatusCondition(conditions, v1alpha1.ConditionChildrenWithheld)
		isReadyNow := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionReady)
		if absent == "" {
			if told != nil || !isReadyNow || strings.Contains(warnings, "does not exist") {
				t.Fatalf("got %v, and the warnings %s", told, warnings)
			}
			return
		}
		if told == nil || told.Reason != v1alpha1.ReasonNamedObjectMissing || isReadyNow != isReady || !engine.IsReady(instance) {
			t.Fatalf("without %s: %v", absent, conditions)
		}
		if !strings.Contains(told.Message, "/"+absent+" ") || !strings.Contains(told.Message, `"copy"`) || !strings.Contains(warnings, told.Message) {
			t.Errorf("without %s: %s, and the warnings %s", absent, told.Message, warnings)
		}
	}
	expect("first", true) // it has no copy that could be stale
	f.put(f.consumerNamespace, "first", nil, map[string]string{"password": "old"})
	if got := condition(t, f.apply().Instance, v1alpha1.ConditionChildrenWithheld); got != "" {
		t.Errorf("the object has come, and the condition is %s", got)
	}
	expect("", true)

	f.change(map[string]any{"login": "mistyped"})
	expect("mistyped", false)
	if got := f.child("copy").Data["password"]; got != "old" {
		t.Errorf("the outdated child has %q", got)
	}
	f.change(map[string]any{"login": ""})
	expect("", true)
}
