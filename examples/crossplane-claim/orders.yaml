apiVersion: example.org/v1alpha1
kind: SQLDatabase
metadata:
  name: orders
  namespace: default
spec:
  region: north
  size: 20
  writeConnectionSecretToRef:
    name: orders-login
