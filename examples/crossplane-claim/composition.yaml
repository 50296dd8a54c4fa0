apiVersion: apiextensions.crossplane.io/v1
kind: Composition
metadata:
  name: sqldatabases
spec:
  compositeTypeRef: {apiVersion: example.org/v1alpha1, kind: XSQLDatabase}
  writeConnectionSecretsToNamespace: crossplane-system
  mode: Resources
  patchSets:
  - name: region
    patches:
    - {fromFieldPath: spec.region, toFieldPath: spec.forProvider.region}
  resources:
  - name: database
    base: {apiVersion: sql.example.com/v1, kind: Database}
    patches:
    - {type: PatchSet, patchSetName: region}
    - {fromFieldPath: spec.size, toFieldPath: spec.forProvider.size}
    - {fromFieldPath: metadata.name, toFieldPath: "metadata.annotations[crossplane.io/external-name]"}
    - {type: ToCompositeFieldPath, fromFieldPath: status.atProvider.id, toFieldPath: status.id}
  - name: user
    base:
      apiVersion: sql.example.com/v1
      kind: User
      spec:
        writeConnectionSecretToRef: {namespace: crossplane-system}
    patches:
    - {type: PatchSet, patchSetName: region}
    - fromFieldPath: metadata.uid
      toFieldPath: spec.writeConnectionSecretToRef.name
      transforms:
      - {type: string, string: {fmt: "%s-user"}}
    connectionDetails:
    - fromConnectionSecretKey: endpoint
    - fromConnectionSecretKey: username
    - fromConnectionSecretKey: password
  - name: grant
    base:
      apiVersion: sql.example.com/v1
      kind: Grant
      spec:
        forProvider:
          privilege: write
          databaseSelector: {matchControllerRef: true}
          userSelector: {matchControllerRef: true}
    patches:
    - {type: PatchSet, patchSetName: region}
  - name: grant-uses-database
    base:
      apiVersion: apiextensions.crossplane.io/v1beta1
      kind: Usage
      spec:
        of: {apiVersion: sql.example.com/v1, kind: Database, resourceSelector: {matchControllerRef: true}}
        by: {apiVersion: sql.example.com/v1, kind: Grant, resourceSelector: {matchControllerRef: true}}
