package blueprint_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

func TestKeptFieldsNeedAConsentOnlyToGo(t *testing.T) {
	s := start(t)
	s.create(t, sized)
	s.addInstance(t)
	publish := func(schema *v1alpha1.Schema) error {
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(schema)
		if err != nil {
			return err
		}
		next := s.stored(t)
		next.Object["spec"].(map[string]any)["schema"] = fields
		_, _, err = s.main.Update(s.ctx, "widgets", rest.DefaultUpdatedObjectInfo(next), nil, nil, false, &metav1.UpdateOptions{})
		return err
	}
	first := s.get(t).Spec.Schema
	first.Types.Raw = []byte(`{}`)
	first.Status.Raw = []byte(`{"o": {"a": "${config.kind}"}, "l": [{"a": "${config.kind}"}]}`)
	second := first.DeepCopy()
	second.Spec.Raw = []byte(`{"size": "string", "cleanup": "string"}`)
	second.Status.Raw = []byte(`{"b": {"c": "${schema.spec.cleanup}"}, "o": {"a": "${config.kind}", "b": "${config.kind}"}, "l": [{"a": "${config.kind}", "b": "${config.kind}"}]}`)
	rolledBack := rollback.Schema(second, first, nil)
	for i, schema := range []*v1alpha1.Schema{first, second, rolledBack, second, rolledBack} {
		if err := publish(schema); err != nil {
			t.Fatalf("edit %d: %v", i, err)
		}
	}
	if err := publish(first); !apierrors.IsInvalid(err) || len(causes(err)) != 2 || causes(err)[0].Field != "spec.schema.spec.cleanup" {
		t.Errorf("without the kept field: %v, want 422 for it alone", err)
	}
}
