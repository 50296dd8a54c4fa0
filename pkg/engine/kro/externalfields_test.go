package kro

import (
	"strings"
	"testing"
)

func TestAutoscaledReplicasAreSuggestedAsExternal(t *testing.T) {
	const blueprint = `
kind: ResourceGraphDefinition
metadata: {name: scaled}
spec:
  schema: {kind: Scaled, apiVersion: v1, group: example.org, spec: {scaled: boolean}}
  resources:
  - id: web
    target: TARGET
    EXTERNAL
    template: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default}, spec: {REPLICAS}}
  - id: scaler
    template:
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: web, namespace: default}
      spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: "NAME"}}
`
	for name, test := range map[string]struct {
		replace []string
		want    int
	}{
		"by name":               {want: 1},
		"by reference":          {replace: []string{"NAME", "${web.metadata.name}"}, want: 1},
		"KEDA's defaults":       {replace: []string{"scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, ", "scaleTargetRef: {"}, want: 1},
		"another Deployment":    {replace: []string{"NAME", "other"}},
		"on another plane":      {replace: []string{"TARGET", "provider"}},
		"external":              {replace: []string{"EXTERNAL", "externalFields: [spec.replicas]"}},
		"template without them": {replace: []string{"REPLICAS", ""}},
		"an expression":         {replace: []string{"REPLICAS", `replicas: "${schema.spec.scaled ? 1 : 2}"`}, want: 1},
		"a conditional omit()":  {replace: []string{"REPLICAS", `replicas: "${schema.spec.scaled ? omit() : 2}"`}},
	} {
		t.Run(name, func(t *testing.T) {
			defaults := []string{"NAME", "web", "TARGET", "consumer", "EXTERNAL", "", "REPLICAS", "replicas: 2"}
			text := strings.NewReplacer(append(test.replace, defaults...)...).Replace(blueprint)
			program, errs := Compile(blueprintFromYAML(t, []byte(text)), testExport, kindsForTest(t), Limits{})
			if len(errs) > 0 {
				t.Fatal(errs.ToAggregate())
			}
			if len(program.Warnings) != test.want {
				t.Errorf("got %v, want %d warnings", program.Warnings, test.want)
			}
		})
	}
}
