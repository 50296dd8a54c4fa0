apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: accounts}
spec:
  schema:
    apiVersion: v1alpha1
    group: example.org
    kind: Account
    spec:
      writeConnectionSecretToRef: {name: string}
  hosts:
    names: [eu, us]
    namespaces: Isolated
    namespaceLabels: {pod-security.kubernetes.io/enforce: baseline}
    namespaceObjects:
    - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: closed}, spec: {podSelector: {}}}
  pipeline:
    composite: {scope: LegacyCluster}
    steps:
    - name: render
      function: accounts
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{ $xr := .observed.composite.resource }}
            {{ $salt := dig "resources" "salt" "resource" "data" "salt" (randAlphaNum 12 | b64enc) .observed }}
            ---
            apiVersion: sql.example.com/v1
            kind: User
            metadata:
              annotations: { {{ setResourceNameAnnotation "user" }} }
            spec:
              writeConnectionSecretToRef: {name: login, namespace: {{ $xr.spec.claimRef.namespace }} }
              forProvider: {region: north}
            ---
            apiVersion: moves.example.org/v1
            kind: ProviderConfig
            metadata:
              name: access
              annotations: { {{ setResourceNameAnnotation "access" }}, gotemplating.fn.crossplane.io/ready: "True"}
            ---
            apiVersion: v1
            kind: Secret
            metadata:
              name: salt
              annotations: { {{ setResourceNameAnnotation "salt" }} }
            data: {salt: "{{ $salt }}"}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata:
              labels: {note: account}
              annotations: { {{ setResourceNameAnnotation "note" }} }
            data: {text: wanted}
            ---
            apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
            kind: CompositeConnectionDetails
            data:
              salt: "{{ $salt }}"
              password: "{{ dig "resources" "user" "connectionDetails" "password" "" .observed }}"
    - {name: ready, function: auto-ready}
  resources:
  - {id: connection, produced: {apiVersion: v1, kind: Secret, keys: [krop-connection-secret]}}
  - {id: users, target: host, produced: {apiVersion: sql.example.com/v1, kind: User}}
  - {id: configs, target: host, holdsData: false, produced: {apiVersion: moves.example.org/v1, kind: ProviderConfig}}
  - {id: salts, target: host, produced: {apiVersion: v1, kind: Secret, keys: [salt]}}
  - {id: notes, target: host, produced: {apiVersion: v1, kind: ConfigMap}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: audit}
spec:
  for: {blueprint: accounts}
  schedule: "0 0 1 1 *"
  suspend: true
  writes: [{target: host, apiVersion: v1, kind: ConfigMap}]
  steps:
  - name: report
    function: accounts
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          apiVersion: v1
          kind: ConfigMap
          metadata:
            labels: {note: audit}
            annotations: { {{ setResourceNameAnnotation "report" }} }
