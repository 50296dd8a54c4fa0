apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: safes.GROUP}
spec:
  schema:
    group: GROUP
    apiVersion: v1
    kind: Safe
    spec: {region: string, size: integer, privilege: string}
    status:
      id: ${string(pipeline.status.id)}
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {}
    steps:
    - name: patches
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - name: database
          base: {apiVersion: sql.m.example.com/v1, kind: Database, spec: {forProvider: {}}}
          patches:
          - {fromFieldPath: spec.region, toFieldPath: spec.forProvider.region}
          - {fromFieldPath: spec.size, toFieldPath: spec.forProvider.size}
          - {type: ToCompositeFieldPath, fromFieldPath: status.atProvider.id, toFieldPath: status.id}
        - name: user
          base: {apiVersion: sql.m.example.com/v1, kind: User, spec: {forProvider: {databaseId: patch-me}}}
          patches:
          - {fromFieldPath: status.id, toFieldPath: spec.forProvider.region}
          - {fromFieldPath: status.id, toFieldPath: spec.forProvider.databaseId}
        - name: grant
          base: {apiVersion: sql.m.example.com/v1, kind: Grant, spec: {forProvider: {region: north}}}
          patches:
          - {fromFieldPath: spec.privilege, toFieldPath: spec.forProvider.privilege}
        - name: note
          base: {apiVersion: v1, kind: ConfigMap}
          readinessChecks: [{type: None}]
  resources:
  - {id: databases, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: Database}}
  - {id: users, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: User}}
  - {id: grants, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: Grant, after: [databases]}}
  - {id: notes, produced: {apiVersion: v1, kind: ConfigMap, after: [users]}}
