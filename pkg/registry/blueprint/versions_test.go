package blueprint_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// Widgets move from v1alpha1, whose size is a number, to v1beta1, whose size is an object.
const (
	widgetsV1alpha1 = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: widgets}
spec:
  schema: {apiVersion: v1alpha1, group: example.org, kind: Widget, spec: {size: integer, color: string}}
`
	widgetsV1beta1 = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: widgets}
spec:
  schema:
    apiVersion: v1beta1
    group: example.org
    kind: Widget
    spec: {size: {width: integer}, color: string}
    previousVersions:
    - apiVersion: v1alpha1
      spec: {size: integer, color: string}
      conversion:
        toCurrent: {size: {width: "${schema.spec.size}"}}
        fromCurrent: {size: "${schema.spec.size.width}"}
`
	widgetsWithoutV1alpha1 = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: widgets}
spec:
  schema: {apiVersion: v1beta1, group: example.org, kind: Widget, spec: {size: {width: integer}, color: string}}
`
)

// apply updates the blueprint, or only tries to.
func (s *setup) apply(t *testing.T, text string, dryRun ...string) error {
	t.Helper()
	changed := object(t, text)
	changed.SetResourceVersion(s.stored(t).GetResourceVersion())
	changed.SetFinalizers(s.stored(t).GetFinalizers())
	_, _, err := s.main.Update(s.ctx, "widgets", rest.DefaultUpdatedObjectInfo(changed), nil, nil, false, &metav1.UpdateOptions{DryRun: dryRun})
	return err
}

// addWidget creates an instance that kubectl has written in a version.
func (s *setup) addWidget(t *testing.T, version string, spec map[string]any) {
	t.Helper()
	served, ok := s.catalog.Lookup(export)
	if !ok {
		t.Fatal("not served")
	}
	widget := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.org/" + version, "kind": "Widget", "metadata": map[string]any{"name": "a", "namespace": "default"}, "spec": spec,
	}}
	widget.SetManagedFields([]metav1.ManagedFieldsEntry{{
		Manager: "kubectl", Operation: metav1.ManagedFieldsOperationApply, APIVersion: "example.org/" + version, FieldsType: "FieldsV1",
		FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:size":{}}}`),
	}})
	ctx := genericapirequest.WithNamespace(etcd.WithCluster(t.Context(), logicalcluster.Name("consumer1")), "default")
	if _, err := served.Storage["widgets"].(rest.Creater).Create(ctx, widget, nil, &metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

func TestAnAPIMovesForwardAndKeepsTheVersionsThatAreUsed(t *testing.T) {
	s := start(t)
	s.create(t, widgetsV1alpha1)
	s.addWidget(t, "v1alpha1", map[string]any{"size": int64(3)})
	if err := s.apply(t, widgetsWithoutV1alpha1); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "version v1alpha1 is still used: clients have written 1 instance in it, for example default/a in workspace consumer1 by kubectl") {
		t.Errorf("without the earlier version: %v", err)
	}
	if err := s.apply(t, widgetsV1beta1); err != nil {
		t.Fatal(err)
	}
	served, _ := s.catalog.Lookup(export)
	instances, err := served.Records.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if width, _, _ := unstructured.NestedInt64(instances[0].Object, "spec", "size", "width"); width != 3 || instances[0].GetAPIVersion() != "example.org/v1beta1" {
		t.Errorf("the instance is %v", instances[0].Object)
	}
	if err := s.apply(t, widgetsWithoutV1alpha1); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "version v1alpha1 is still used") {
		t.Errorf("removing the earlier version: %v", err)
	}
	if err := s.apply(t, widgetsV1alpha1); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "it can only move forward") {
		t.Errorf("moving back: %v", err)
	}
}

func TestAVersionThatNobodyUsesCanBeRemoved(t *testing.T) {
	s := start(t)
	s.create(t, widgetsV1beta1)
	s.holders.clusters = []logicalcluster.Name{"consumer1"}
	s.addWidget(t, "v1beta1", map[string]any{"size": map[string]any{"width": int64(3)}})
	if err := s.apply(t, widgetsWithoutV1alpha1); err != nil {
		t.Error(err)
	}
}

func TestEachVersionIsComparedWithItself(t *testing.T) {
	s := start(t)
	s.create(t, widgetsV1alpha1)
	s.addWidget(t, "v1alpha1", map[string]any{"size": int64(3)})
	err := s.apply(t, strings.Replace(widgetsV1beta1, "spec: {size: integer, color: string}", "spec: {size: integer}", 1))
	if !apierrors.IsInvalid(err) || !slices.ContainsFunc(causes(err), func(cause metav1.StatusCause) bool {
		return cause.Field == "spec.schema.previousVersions[0].spec.color"
	}) {
		t.Errorf("a field of the earlier version is removed: %v", err)
	}
}

func TestConversionsThatLoseValuesAreRejectedWithAnExample(t *testing.T) {
	for name, c := range map[string]struct{ old, new, says string }{
		"a value is lost":     {`toCurrent: {size: {width: "${schema.spec.size}"}}`, `toCurrent: {size: {}}`, `spec.size is 7, and missing after a conversion to v1beta1 and back; the example is {"color":"red","size":7}`},
		"a value changes":     {`"${schema.spec.size.width}"`, `"${schema.spec.size.width + 1}"`, `spec.size is 7, and 8 after`},
		"an expression fails": {`"${schema.spec.size}"`, `"${10 / (schema.spec.size - 7)}"`, `division by zero`},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := start(t).tryCreate(t, strings.Replace(widgetsV1beta1, c.old, c.new, 1))
			if !apierrors.IsInvalid(err) || causes(err)[0].Field != "spec.schema.previousVersions[0].conversion" || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v, want %s", err, c.says)
			}
		})
	}
}

func TestConversionsAreCheckedWithStoredInstances(t *testing.T) {
	s := start(t)
	s.create(t, widgetsV1alpha1)
	s.addWidget(t, "v1alpha1", map[string]any{"size": int64(1234)})
	// Only wrong for this one.
	err := s.apply(t, strings.Replace(widgetsV1beta1, `"${schema.spec.size}"`, `"${schema.spec.size == 1234 ? 1 : schema.spec.size}"`, 1))
	if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "Widget a: spec.size is 1234, and 1 after") {
		t.Errorf("%v", err)
	}
}
