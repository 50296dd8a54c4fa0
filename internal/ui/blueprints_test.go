package ui

import (
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestABlueprintIsDrawnWithItsPipeline(t *testing.T) {
	t.Parallel()
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	err := yaml.Unmarshal([]byte(`{spec: {schema: {kind: App}, resources: [{id: servers, produced: {apiVersion: apps/v1, kind: StatefulSet}}],
  pipeline: {steps: [{name: render, function: templating, includeWhen: ["${schema.spec.large}"]}]}}}`), blueprint)
	if err != nil {
		t.Fatal(err)
	}
	drawn, err := draw(blueprint)
	if err != nil {
		t.Fatal(err)
	}
	if node := drawn.Nodes[0]; !node.Produced || node.Kind != "StatefulSet" || !slices.Equal(drawn.Steps, []pipelineStep{{"render", "templating", true}}) {
		t.Errorf("%+v", drawn)
	}
}
