apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: logins.GROUP}
spec:
  schema:
    group: GROUP
    apiVersion: v1
    kind: Login
    scope: SCOPE
    spec:
      writeConnectionSecretToRef: {name: string, namespace: string}
  defaultTarget: host
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {scope: LegacyCluster, connectionSecretKeys: [password, port]}
    steps:
    - name: patch
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - name: user
          base: {apiVersion: sql.example.com/v1, kind: User, spec: {forProvider: {region: north}}}
          patches:
          - {fromFieldPath: metadata.uid, toFieldPath: spec.writeConnectionSecretToRef.name}
          - {fromFieldPath: spec.writeConnectionSecretToRef.namespace}
          connectionDetails:
          - {name: port, type: FromValue, value: "5432"}
          - {name: password, type: FromConnectionSecretKey, fromConnectionSecretKey: password}
          - {name: internal, type: FromConnectionSecretKey, fromConnectionSecretKey: endpoint}
  resources:
  - {id: connection, target: consumer, produced: {apiVersion: v1, kind: Secret, keys: [krop-connection-secret]}}
  - {id: users, target: host, produced: {apiVersion: sql.example.com/v1, kind: User}}
