# The second step edits what the first has returned, with a value from the context. The third reads the edit.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: letters}
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: Letter
    spec: {text: string, copy: boolean | default=false}
  pipeline:
    steps:
    - name: write
      function: with-tls
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: letter
              annotations: { {{ setResourceNameAnnotation "letter" }} }
            data: {text: {{ .observed.composite.resource.spec.text }}}
            ---
            apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
            kind: Context
            data: {apiextensions.crossplane.io/environment: {stamp: blue}}
    - name: stamp
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - name: letter
          patches: [{type: FromEnvironmentFieldPath, fromFieldPath: stamp, toFieldPath: data.stamp}]
    - name: copy
      function: go-templating
      includeWhen: ["${schema.spec.copy}"]
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: letter-copy
              annotations: { {{ setResourceNameAnnotation "copy" }} }
            data: {{ .desired.resources.letter.resource.data | toJson }}
  resources:
  - id: letters
    produced: {apiVersion: v1, kind: ConfigMap}
