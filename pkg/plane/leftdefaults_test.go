package plane_test

import (
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

func TestOnlyDefaultsThatNobodyHasWrittenGiveWayToANewValue(t *testing.T) {
	set, _, ns := workspaces(t)
	p, deployments := planeFor(t, set, v1alpha1.TargetConsumer), appsv1.SchemeGroupVersion.WithResource("deployments")
	deployment := func(name, strategy, image string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s, namespace: %s}, spec: {strategy: {type: %s},
  selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: %s}]}}}}`, name, ns, strategy, image), object); err != nil {
			t.Fatal(err)
		}
		return object
	}
	for _, name := range []string{"defaulted", "tuned"} {
		live, err := p.Create(t.Context(), deployments, deployment(name, "RollingUpdate", "one"), write)
		if err == nil {
			live, err = p.Apply(t.Context(), deployments, deployment(name, "RollingUpdate", "two"), live, write)
		}
		if err == nil && name == "tuned" {
			_ = unstructured.SetNestedField(live.Object, "50%", "spec", "strategy", "rollingUpdate", "maxSurge")
			live, err = p.Update(t.Context(), deployments, live, plane.WriteOptions{FieldManager: "other"})
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, options := range []plane.WriteOptions{{FieldManager: manager, DryRun: true}, write} {
			if _, err := p.Apply(t.Context(), deployments, deployment(name, "Recreate", "''"), live, options); !apierrors.IsInvalid(err) {
				t.Errorf("%s without an image, %+v: %v", name, options, err)
			}
			answer, err := p.Apply(t.Context(), deployments, deployment(name, "Recreate", "two"), live, options)
			switch {
			case name == "tuned" && apierrors.IsInvalid(err):
			case name == "tuned" || err != nil:
				t.Errorf("%s, %+v: %v", name, options, err)
			case fmt.Sprint(answer.Object["spec"].(map[string]any)["strategy"]) != "map[type:Recreate]":
				t.Errorf("%s, %+v: %v", name, options, answer.Object["spec"])
			}
		}
	}
}
