apiVersion: apiextensions.crossplane.io/v2
kind: CompositeResourceDefinition
metadata: {name: logins.GROUP}
spec:
  group: GROUP
  names: {kind: Login, plural: logins}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    referenceable: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              writeConnectionSecretToRef: {type: object, properties: {name: {type: string}}}
---
apiVersion: apiextensions.crossplane.io/v1
kind: Composition
metadata: {name: logins}
spec:
  compositeTypeRef: {apiVersion: GROUP/v1, kind: Login}
  mode: Pipeline
  pipeline:
  - step: render
    functionRef: {name: go-templating}
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          apiVersion: sql.m.example.com/v1
          kind: User
          metadata:
            annotations: { {{ setResourceNameAnnotation "user" }} }
          spec:
            forProvider: {region: north}
            writeConnectionSecretToRef: {name: raw}
          ---
          apiVersion: v1
          kind: Secret
          metadata:
            name: {{ .observed.composite.resource.spec.writeConnectionSecretToRef.name }}
            annotations: { {{ setResourceNameAnnotation "login" }} }
          {{- with .observed.resources }}
          data:
            password: {{ .user.connectionDetails.password }}
            port: {{ b64enc "5432" }}
          {{- end }}
  - {step: ready, functionRef: {name: function-auto-ready}}
