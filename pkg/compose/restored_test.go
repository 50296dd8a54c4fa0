package compose_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestAServiceDoesNotSilentlyStayHeadless(t *testing.T) {
	const blueprint = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {headless: boolean}}
  resources:
  - id: service
    %s
    template: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {clusterIP: "${schema.spec.headless ? 'None' : %s}", ports: [{port: 80}]}}`
	for _, otherwise := range []string{"omit()", "''"} {
		for _, policy := range []string{"", "updatePolicy: Replace"} {
			t.Run(otherwise+policy, func(t *testing.T) {
				t.Parallel()
				f := newFixture(t, fmt.Sprintf(blueprint, policy, otherwise), map[string]any{"headless": true})
				f.write()
				err := f.update(map[string]any{"headless": false})
				if policy == "" {
					if err == nil || !strings.Contains(err.Error(), "updatePolicy: Replace") {
						t.Errorf("got %v", err)
					}
					return
				}
				f.succeeds(err)
				f.settle()
				_, service := f.live("service")
				if address, _, _ := unstructured.NestedString(service.Object, "spec", "clusterIP"); address == "None" {
					t.Error("the Service is still headless")
				}
			})
		}
	}
}

func TestAServiceAccountThatIsLeftToOthersStays(t *testing.T) {
	t.Parallel()
	f := newFixture(t, `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {image: string}}
  resources:
  - id: web
    externalFields: [spec.template.spec.serviceAccountName]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template: {metadata: {labels: {app: web}}, spec: {serviceAccountName: own, containers: [{name: web, image: "${schema.spec.image}"}]}}
`, map[string]any{"image": "web"})
	f.write()
	for _, image := range []string{"web:1", "web:2"} {
		f.succeeds(f.update(map[string]any{"image": image}))
		if got := f.deployment().Spec.Template.Spec.ServiceAccountName; got != "own" {
			t.Fatalf("with %s, the Pods run as %q", image, got)
		}
	}
}

func TestADroppedServiceAccountGoes(t *testing.T) {
	const blueprint = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {own: boolean, image: string}}
  resources:
  - id: web
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {%s: "${schema.spec.own ? 'own' : %s}", containers: [{name: web, image: "${schema.spec.image}"}]}`
	for _, field := range []string{"serviceAccountName", "serviceAccount"} {
		for _, otherwise := range []string{"omit()", "''"} {
			t.Run(field+otherwise, func(t *testing.T) {
				t.Parallel()
				f := newFixture(t, fmt.Sprintf(blueprint, field, otherwise), map[string]any{"own": true, "image": "web"})
				f.write()
				for i, want := range []string{"", "", "own", ""} {
					f.succeeds(f.update(map[string]any{"own": want != "", "image": fmt.Sprint("web:", i)}))
					if got := f.deployment().Spec.Template.Spec.ServiceAccountName; got != want {
						t.Fatalf("after update %d, the Pods run as %q, want %q", i, got, want)
					}
					f.expectOnlyReads()
				}
			})
		}
	}
}
