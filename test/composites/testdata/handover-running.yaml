apiVersion: GROUP/v1
kind: Database
metadata:
  name: NAME-database
  labels: {crossplane.io/composite: NAME}
  annotations: {crossplane.io/external-name: NAME}
spec:
  forProvider: {region: north, comment: old}
---
apiVersion: GROUP/v1
kind: User
metadata:
  name: NAME-user
  labels: {crossplane.io/composite: NAME}
spec:
  writeConnectionSecretToRef: {name: NAME-uid, SECRET_NAMESPACE}
  forProvider: {region: north, databaseId: id-unknown}
---
apiVersion: GROUP/v1
kind: Grant
metadata:
  name: NAME-grant
  labels: {crossplane.io/composite: NAME}
spec:
  forProvider:
    region: north
    privilege: read
    databaseSelector: {matchLabels: {crossplane.io/composite: NAME}}
    userSelector: {matchLabels: {crossplane.io/composite: NAME}}
