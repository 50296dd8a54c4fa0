apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    apiVersion: v1
    group: NAME.example.org
    kind: Ledger
    scope: INSTANCE_SCOPE
    spec:
      comment: string
      writeConnectionSecretToRef:
        name: string
    status:
      id: ${string(pipeline.status.id)}
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {scope: COMPOSITE_SCOPE}
    steps:
    - name: render
      function: go-templating
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{ $xr := .observed.composite.resource }}
            ---
            apiVersion: GROUP/v1
            kind: Database
            metadata:
              annotations:
                gotemplating.fn.crossplane.io/composition-resource-name: database
                crossplane.io/external-name: {{ $xr.metadata.name }}
            spec:
              forProvider:
                region: north
                {{ with $xr.spec.comment }}comment: {{ . }}{{ end }}
            ---
            apiVersion: GROUP/v1
            kind: User
            metadata:
              annotations: {gotemplating.fn.crossplane.io/composition-resource-name: user}
            spec:
              writeConnectionSecretToRef: {name: "{{ $xr.metadata.uid }}", SECRET_NAMESPACE}
              forProvider:
                region: north
                {{ with dig "status" "id" "" $xr }}databaseId: {{ . }}{{ end }}
            ---
            apiVersion: GROUP/v1
            kind: Grant
            metadata:
              annotations: {gotemplating.fn.crossplane.io/composition-resource-name: grant}
            spec:
              forProvider: {region: north, privilege: read, databaseSelector: {matchControllerRef: true}, userSelector: {matchControllerRef: true}}
            ---
            apiVersion: {{ $xr.apiVersion }}
            kind: {{ $xr.kind }}
            status:
              id: "{{ dig "resources" "database" "resource" "status" "atProvider" "id" "" .observed }}"
            ---
            apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
            kind: CompositeConnectionDetails
            data:
              password: "{{ dig "resources" "user" "connectionDetails" "password" "" .observed }}"
    - {name: ready, function: auto-ready}
  resources:
  - {id: connection, produced: {apiVersion: v1, kind: Secret, namespace: default, keys: [krop-connection-secret]}}
  - {id: databases, target: host, produced: {apiVersion: GROUP/v1, kind: Database}}
  - {id: users, target: host, produced: {apiVersion: GROUP/v1, kind: User}}
  - {id: grants, target: host, produced: {apiVersion: GROUP/v1, kind: Grant}}
