package hosts

import (
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

const checksSites = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: checks}
spec:
  watch: {target: host, host: watched, apiVersion: v1, kind: ConfigMap, namespace: default, name: watched-site}
  onChange: ${object.data.version}
  writes: [{target: host, host: watched, apiVersion: v1, kind: ConfigMap, namespace: default}]
  steps:
  - name: check
    function: checks
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{- $site := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
          apiVersion: v1
          kind: ConfigMap
          metadata:
            name: {{ $site.metadata.name }}
            annotations: { {{ setResourceNameAnnotation "site" }}, checked: {{ $site.data.version }} }
`

func TestAnOperationWatchesAndChangesAnObjectOnAProvidersHost(t *testing.T) {
	t.Parallel()
	function, err := bed.StartFunction(t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "checks"})
	must(t, err)
	provider.apply(t, function.Manifest("checks"))
	provider.fails(t, checksSites, "kubectl apply -f -", "spec.watch.host")
	provider.apply(t, secret("watched", toSecond(t))+host("watched", ""))
	provider.run(t, "kubectl wait --for=condition=Ready host/watched --timeout=%v", patience)
	provider.apply(t, checksSites)
	provider.run(t, "kubectl wait --for=condition=Ready operation/checks --timeout=%v", patience)

	us.run(t, "kubectl create configmap watched-site --from-literal=version=first")
	us.await(t, "first", "kubectl get configmap watched-site -o jsonpath={.metadata.annotations.checked}")
	contains(t, provider.run(t, "krop run operation/checks"), "patch ConfigMap default/watched-site (host watched)")

	provider.fails(t, "", "kubectl delete host watched", `Operation "checks"`)
	provider.run(t, "kubectl delete operation checks; kubectl delete host watched")
}
