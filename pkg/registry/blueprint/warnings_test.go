package blueprint_test

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/warning"
)

func TestAFaultIsRejectedAndAGuessWarns(t *testing.T) {
	const scaled = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: widgets}
spec:
  schema: {kind: Widget, apiVersion: v1, group: example.org}
  resources:
  - id: web
    template: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 2}}
  - id: scaler
    template:
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: web}
      spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
`
	s := start(t)
	create := func(text string) (warned warnings, err error) {
		_, err = s.main.Create(warning.WithWarningRecorder(s.ctx, &warned), object(t, text), nil, &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return warned, err
	}
	if _, err := create(scaled); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "spec.resources[0].template.spec.replicas: ") {
		t.Errorf("got %v, want that the replicas are rejected", err)
	}
	repaired := strings.Replace(scaled, "id: web\n", "id: web\n    externalFields: [spec.replicas]\n", 1)
	warned, err := create(repaired + "  hosts: {namespaces: Isolated}\n")
	if err != nil || len(warned) != 1 || !strings.HasPrefix(warned[0], "spec.hosts: ") {
		t.Errorf("got %v, and the warnings %q", err, warned)
	}
}
