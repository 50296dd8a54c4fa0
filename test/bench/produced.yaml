# The five ConfigMaps of the blueprint fives, from function-go-templating.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: products}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Product
    spec: {text: string}
  pipeline:
    steps:
    - name: render
      function: templating
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{- $instance := .observed.composite.resource }}
            {{- range list "a" "b" "c" "d" "e" }}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: {{ $instance.metadata.name }}-{{ . }}
              annotations: { {{ setResourceNameAnnotation . }} }
            data: {text: {{ $instance.spec.text }}}
            {{- end }}
  resources:
  - id: parts
    produced: {apiVersion: v1, kind: ConfigMap}
