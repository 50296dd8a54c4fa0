package cli

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/resource"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestKindsWithoutAGraphNameTheCommandThatShowsThem(t *testing.T) {
	for kind, plural := range map[string]string{"Host": "hosts", "Function": "functions", "Package": "packages", "Operation": "operations", "OperationRun": "operationruns"} {
		object := &unstructured.Unstructured{}
		object.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(kind))
		found := &resource.Info{Object: object, Mapping: &meta.RESTMapping{Resource: v1alpha1.GroupVersion.WithResource(plural)}}
		if _, err := (&instanceReader{}).graphOf(t.Context(), found); err == nil || !strings.Contains(err.Error(), "kubectl get "+plural+" -o wide") {
			t.Errorf("%s: %v", kind, err)
		}
	}
}
