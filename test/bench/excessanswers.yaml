# Answers of function-go-templating past the limits. what picks one, and count is its size.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: gluts}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Glut
    spec: {what: string, count: integer}
  pipeline:
    reads: [readable]
    steps:
    - name: render
      function: templating
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{- $what := .observed.composite.resource.spec.what }}
            {{- $count := int .observed.composite.resource.spec.count }}
            {{- if eq $what "requirements" }}
            apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
            kind: ExtraResources
            # The names are random, so they differ in each round.
            requirements:
              {{- range until $count }}
              r{{ randAlpha 10 }}: {apiVersion: v1, kind: ConfigMap, namespace: default, matchName: absent}
              {{- end }}
            {{- else }}
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: glut
              annotations: { {{ setResourceNameAnnotation "glut" }} }
            {{- if eq $what "bytes" }}
            data: {text: {{ repeat $count "a" }}}
            {{- else }}
            data: {list: [{{ repeat $count "[]," }}]}
            {{- end }}
            {{- end }}
  resources:
  - id: readable # a function may ask only for kinds that the pipeline reads
    externalRef:
      apiVersion: v1
      kind: ConfigMap
      metadata:
        selector: {matchLabels: {selected: none}}
  - id: parts
    produced: {apiVersion: v1, kind: ConfigMap}
