package rejection

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func podWithQuantity(t *testing.T, quantity string) *unstructured.Unstructured {
	t.Helper()
	pod := &unstructured.Unstructured{}
	if err := pod.UnmarshalJSON([]byte(strings.ReplaceAll(`{"apiVersion": "v1", "kind": "Pod", "spec": {
		"containers": [{"image": "SIZE", "resources": {"limits": {"cpu": 1, "memory": "SIZE"}}}],
		"volumes": [{"emptyDir": {"sizeLimit": "SIZE"}}]}}`, "SIZE", quantity))); err != nil {
		t.Fatal(err)
	}
	return pod
}

func TestAMalformedQuantityIsInvalidByFieldWithoutItsValue(t *testing.T) {
	for _, said := range []error{apierrors.NewBadRequest("private"), apierrors.NewInternalError(errors.New("private"))} {
		err := ExplainQuantities(podWithQuantity(t, "private"), said)
		got := Status(instanceNamed("db"), []Finding{about(node("n", v1alpha1.TargetHost, secrets), "s", err)}).Status()
		if got.Code != http.StatusUnprocessableEntity || len(got.Details.Causes) != 2 || strings.Contains(got.String(), "private") {
			t.Errorf("got %v", got)
		}
		for _, want := range []string{"spec.containers[0].resources.limits[memory]", "spec.volumes[0].emptyDir.sizeLimit", "5Gi"} {
			if !strings.Contains(got.Message, want) {
				t.Errorf("%q lacks %s", got.Message, want)
			}
		}
	}
}

func TestAQuantityIsMalformedIfKubernetesSaysSo(t *testing.T) {
	for _, text := range []string{"5GB", "5gi", "5K", "5 Gi", "1.2.3", "1e", "", "5Gi", "5G", "500m", "+.5", "5.", "-1e-3", "2E", "2Ei"} {
		_, want := resource.ParseQuantity(text)
		if got := ExplainQuantities(podWithQuantity(t, text), apierrors.NewBadRequest("")); apierrors.IsInvalid(got) != (want != nil) {
			t.Errorf("%q: got %v, Kubernetes says %v", text, got, want)
		}
	}
}

func TestAQuantityDoesNotExplainOtherAnswersOrKinds(t *testing.T) {
	pod := podWithQuantity(t, "5GB")
	for _, said := range []error{nil, apierrors.NewServiceUnavailable("starting")} {
		if got := ExplainQuantities(pod, said); !errors.Is(got, said) {
			t.Errorf("%v became %v", said, got)
		}
	}
	pod.SetAPIVersion("example.org/v1")
	if got := ExplainQuantities(pod, apierrors.NewBadRequest("")); !apierrors.IsBadRequest(got) {
		t.Errorf("a custom kind got %v", got)
	}
}
