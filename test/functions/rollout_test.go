package functions

import (
	"fmt"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// lamps is a blueprint whose child is ready while it has the colour green.
func lamps(colour string) string {
	return fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: lamps}
spec:
  rollout: {stepTimeout: 15s}
  schema: {group: example.org, apiVersion: v1, kind: Lamp}
  pipeline:
    steps:
    - name: patch
      function: lamps
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources: [{name: bulb, base: {apiVersion: v1, kind: ConfigMap, data: {colour: %s}}}]
  resources:
  - {id: bulbs, produced: {apiVersion: v1, kind: ConfigMap}, readyWhen: ["${each.data.colour == 'green'}"]}
`, colour)
}

// TestLongARolloutContinuesAfterAnOutageAndStillStopsAtItsFirstInstance waits for two steps, and for krop's backoff.
func TestLongARolloutContinuesAfterAnOutageAndStillStopsAtItsFirstInstance(t *testing.T) {
	provider, consumer, _ := scene(t)
	function := ownFunction(t, testbed.FunctionOptions{Program: testbed.PatchAndTransform, Name: "lamps"})
	provider.offer("lamps", function.Manifest("lamps")+"---"+lamps("green"), consumer)
	consumer.apply(instance("Lamp", "one", "") + instance("Lamp", "two", "") + instance("Lamp", "three", ""))
	consumer.run("wait --for=condition=Ready lamps --all --timeout=2m")

	const state = "get rgd lamps -o jsonpath={.status.rollout.state}:{.status.rollout.message}"
	function.Kill()
	provider.apply(lamps("red"))
	contains(t, provider.await(state, "Stopped:"), "continues by itself")
	must(t, function.Start(t.Context()))
	contains(t, provider.await(state, "was ready, and is not ready"), "Stopped:")
	consumer.run(`get lamps -o jsonpath=<{.items[?(@.status.composition.graphRevision==2)].kind}>`, "<Lamp>")
	consumer.run("delete lamps --all")
}
