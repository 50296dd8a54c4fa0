# Sets spec.note of each instance.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: NAME}
spec:
  for: {blueprint: NAME}
  suspend: true
  writes: [{apiVersion: NAME.example.org/v1alpha1, kind: Store, target: consumer}]
  steps:
  - name: note
    function: NAME
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{- $it := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
          apiVersion: NAME.example.org/v1alpha1
          kind: Store
          metadata:
            name: {{ $it.metadata.name }}
            namespace: {{ $it.metadata.namespace }}
            annotations: { {{ setResourceNameAnnotation "it" }}, visited: today }
          spec: {note: rotated}
