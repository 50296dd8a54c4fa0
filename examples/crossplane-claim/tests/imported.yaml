# yaml-language-server: $schema=../../../schemas/blueprint.json
# The output of this command in the folder above: krop import -f . --schemas tests/kinds.yaml
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: sqldatabases.example.org
spec:
  schema:
    kind: SQLDatabase
    plural: sqldatabases
    apiVersion: v1alpha1
    group: example.org
    scope: Namespaced
    spec:
      compositeDeletePolicy: string | enum="Background,Foreground" description="Has no effect. A deletion waits for the children."
      compositionRef:
        name: string | required=true enum="sqldatabases"
      compositionRevisionRef: object | description="Has no effect."
      compositionRevisionSelector: object | description="Has no effect."
      compositionSelector:
        matchLabels: map[string]string | required=true maxProperties=64
      compositionUpdatePolicy: string | enum="Automatic,Manual" description="Has no effect. The provider rolls out revisions."
      publishConnectionDetailsTo: object | description="Has no effect."
      region: string | required=true
      resourceRef: object | description="Has no effect."
      size: integer | default=1 minimum=1 maximum=100
      writeConnectionSecretToRef:
        name: string | required=true description="The Secret that gets the connection details."
    validations:
    - rule: '(has(self.compositionRef) ? self.compositionRef.name : has(self.compositionSelector) ? (size(self.compositionSelector.matchLabels) == 0 ? "sqldatabases" : "") : "sqldatabases") != ""'
      message: 'no Composition is selected: compositionRef or compositionSelector must match sqldatabases (no labels)'
    status:
      id: ${string(pipeline.status.id)}
  resources:
  - id: connection
    target: consumer
    produced:
      apiVersion: v1
      kind: Secret
      keys:
      - krop-connection-secret
  - id: databases
    holdsData: true
    produced:
      apiVersion: sql.example.com/v1
      kind: Database
  - id: users
    holdsData: true
    produced:
      apiVersion: sql.example.com/v1
      kind: User
  - id: grants
    holdsData: true
    produced:
      apiVersion: sql.example.com/v1
      kind: Grant
      after:
      - databases
  pipeline:
    composite:
      kind: XSQLDatabase
      scope: LegacyCluster
      connectionSecretsNamespace: crossplane-system
      connectionSecretKeys:
      - endpoint
      - username
      - password
    steps:
    - name: patch-and-transform
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        patchSets:
        - name: region
          patches:
          - type: FromCompositeFieldPath
            fromFieldPath: spec.region
            toFieldPath: spec.forProvider.region
        resources:
        - name: database
          base:
            apiVersion: sql.example.com/v1
            kind: Database
          patches:
          - type: PatchSet
            patchSetName: region
          - type: FromCompositeFieldPath
            fromFieldPath: spec.size
            toFieldPath: spec.forProvider.size
          - type: FromCompositeFieldPath
            fromFieldPath: metadata.name
            toFieldPath: metadata.annotations[crossplane.io/external-name]
          - type: ToCompositeFieldPath
            fromFieldPath: status.atProvider.id
            toFieldPath: status.id
        - name: user
          base:
            apiVersion: sql.example.com/v1
            kind: User
            spec:
              writeConnectionSecretToRef:
                namespace: crossplane-system
          patches:
          - type: PatchSet
            patchSetName: region
          - type: FromCompositeFieldPath
            fromFieldPath: metadata.uid
            toFieldPath: spec.writeConnectionSecretToRef.name
            transforms:
            - type: string
              string:
                fmt: '%s-user'
                type: Format
          connectionDetails:
          - name: endpoint
            type: FromConnectionSecretKey
            fromConnectionSecretKey: endpoint
          - name: username
            type: FromConnectionSecretKey
            fromConnectionSecretKey: username
          - name: password
            type: FromConnectionSecretKey
            fromConnectionSecretKey: password
        - name: grant
          base:
            apiVersion: sql.example.com/v1
            kind: Grant
            spec:
              forProvider:
                databaseSelector:
                  matchControllerRef: true
                privilege: write
                userSelector:
                  matchControllerRef: true
          patches:
          - type: PatchSet
            patchSetName: region
  defaultTarget: host
  hosts:
    namespaces: Isolated
---
# apiVersion: krop.opendefense.cloud/v1alpha1
# kind: Function
# metadata:
#   name: patch-and-transform
# spec:
#   image: REPOSITORY@sha256:DIGEST
