package workloads

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestInputsAreAllThatATemplateNames(t *testing.T) {
	const template = `{template: {spec: {serviceAccountName: a, imagePullSecrets: [{name: b}],
  volumes: [{configMap: {name: c}}, {secret: {secretName: d}}, {persistentVolumeClaim: {claimName: e}}, {projected: {sources: [{secret: {name: f}}]}}],
  initContainers: [{envFrom: [{configMapRef: {name: g}}]}], containers: [{env: [{valueFrom: {secretKeyRef: {name: h}}}]}]}}}`
	for _, text := range []string{"{apiVersion: apps/v1, kind: Deployment, spec: %s}", "{apiVersion: batch/v1, kind: CronJob, spec: {jobTemplate: {spec: %s}}}"} {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, text, template), object); err != nil {
			t.Fatal(err)
		}
		var got []string
		for input := range Of(object).Inputs() {
			got = append(got, input.Name+" "+input.Resource.Resource)
		}
		slices.Sort(got)
		want := []string{"a serviceaccounts", "b secrets", "c configmaps", "d secrets", "e persistentvolumeclaims", "f secrets", "g configmaps", "h secrets"}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q", object.GetKind(), got)
		}
	}
}
