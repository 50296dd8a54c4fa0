apiVersion: apiextensions.crossplane.io/v1
kind: CompositeResourceDefinition
metadata: {name: xdraws.GROUP}
spec:
  group: GROUP
  names: {kind: XDraw, plural: xdraws}
  claimNames: {kind: Draw, plural: draws}
  versions: [{name: v1, served: true, referenceable: true}]
---
apiVersion: apiextensions.crossplane.io/v1
kind: Composition
metadata: {name: draws}
spec:
  compositeTypeRef: {apiVersion: GROUP/v1, kind: XDraw}
  writeConnectionSecretsToNamespace: default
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
          {{ $password := dig "connectionDetails" "password" (randAlpha 12 | b64enc) .observed.composite }}
          apiVersion: v1
          kind: ConfigMap
          metadata:
            annotations: { {{ setResourceNameAnnotation "user" }} }
          data:
            used: {{ $password }}
            secretName: {{ .observed.composite.resource.spec.writeConnectionSecretToRef.name }}
          ---
          apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
          kind: CompositeConnectionDetails
          data:
            password: {{ $password }}
  - {step: ready, functionRef: {name: function-auto-ready}}
---
apiVersion: apiextensions.crossplane.io/v1
kind: CompositeResourceDefinition
metadata: {name: xraffles.GROUP}
spec:
  group: GROUP
  names: {kind: XRaffle, plural: xraffles}
  claimNames: {kind: Raffle, plural: raffles}
  versions: [{name: v1, served: true, referenceable: true}]
---
apiVersion: apiextensions.crossplane.io/v1
kind: Composition
metadata: {name: raffles}
spec:
  compositeTypeRef: {apiVersion: GROUP/v1, kind: XRaffle}
  writeConnectionSecretsToNamespace: default
  mode: Pipeline
  pipeline:
  - step: patch
    functionRef: {name: patch-and-transform}
    input:
      apiVersion: pt.fn.crossplane.io/v1beta1
      kind: Resources
      resources:
      - name: draw
        base: {apiVersion: GROUP/v1, kind: XDraw}
        patches:
        - {fromFieldPath: spec.writeConnectionSecretToRef.namespace}
        - fromFieldPath: metadata.uid
          toFieldPath: spec.writeConnectionSecretToRef.name
          transforms: [{type: string, string: {type: Format, fmt: "%s-draw"}}]
      - name: user
        base: {apiVersion: v1, kind: ConfigMap}
        readinessChecks: [{type: None}]
        patches:
        - fromFieldPath: metadata.uid
          toFieldPath: data.secretName
          transforms: [{type: string, string: {type: Format, fmt: "%s-draw"}}]
