# One ConfigMap on the host for each instance without children. It only runs on request, and no history is trimmed while the client is measured.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: notes}
spec:
  for: {blueprint: bares}
  suspend: true
  parallelism: 4
  successfulRunsHistoryLimit: 30
  writes: [{target: host, apiVersion: v1, kind: ConfigMap, namespace: default}]
  steps:
  - name: note
    function: templating
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{- $instance := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
          apiVersion: v1
          kind: ConfigMap
          metadata:
            name: {{ $instance.metadata.name }}
            annotations: { {{ setResourceNameAnnotation "note" }} }
          data: {text: {{ $instance.spec.text }}}
