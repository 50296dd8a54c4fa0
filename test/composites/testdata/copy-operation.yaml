apiVersion: ops.crossplane.io/v1alpha1
kind: WatchOperation
metadata: {name: copy}
spec:
  watch: {apiVersion: v1, kind: ConfigMap, namespace: default, matchLabels: {copy: "true"}}
  operationTemplate:
    spec:
      pipeline:
      - step: copy
        functionRef: {name: function-go-templating}
        requirements:
          requiredResources:
          - {requirementName: settings, apiVersion: v1, kind: ConfigMap, namespace: default, name: copy-settings}
        input:
          apiVersion: gotemplating.fn.crossplane.io/v1beta1
          kind: GoTemplate
          source: Inline
          inline:
            template: |
              {{ $watched := (index .requiredResources "ops.crossplane.io/watched-resource" "items" 0).resource }}
              {{ $settings := (index .requiredResources "settings" "items" 0).resource }}
              apiVersion: v1
              kind: ConfigMap
              metadata:
                name: {{ $watched.metadata.name }}-copy
                namespace: default
                annotations: { {{ setResourceNameAnnotation "copy" }} }
              data:
                text: {{ $settings.data.greeting }} {{ $watched.data.text }}
