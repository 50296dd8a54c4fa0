apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME-parent}
spec:
  schema:
    apiVersion: v1
    group: NAME.example.org
    kind: Office
    spec:
      comment: string
  pipeline:
    composite: {kind: XOffice, scope: LegacyCluster}
    steps:
    - name: render
      function: go-templating
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{ if not (dig "resources" "ledger" "resource" "status" "id" "" .observed) }}{{ fail "a call lacks the nested status" }}{{ end }}
            apiVersion: NAME.example.org/v1
            kind: Ledger
            metadata:
              annotations: {gotemplating.fn.crossplane.io/composition-resource-name: ledger}
            spec: {comment: {{ .observed.composite.resource.spec.comment }}}
    - {name: ready, function: auto-ready}
  resources:
  - {id: ledgers, produced: {apiVersion: NAME.example.org/v1, kind: Ledger}}
