apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: receipts}
spec:
  for: {blueprint: meters}
  onChange: ${object.spec.reading}
  successfulRunsHistoryLimit: 30
  writes: [{apiVersion: v1, kind: ConfigMap, namespace: default}]
  steps:
  - name: confirm
    function: meters
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{- $meter := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
          apiVersion: v1
          kind: ConfigMap
          metadata:
            annotations: { {{ setResourceNameAnnotation "receipt" }} }
          data: {text: "{{ $meter.metadata.name }}={{ $meter.spec.reading }}"}
