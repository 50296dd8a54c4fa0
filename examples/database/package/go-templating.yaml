# The package that database depends on: the function of its nightly backup.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: PackageHeader
metadata:
  name: go-templating
spec:
  version: 0.13.3
  description: The function-go-templating of the playground.
---
# A real package names an image instead, so that each provider runs the function for itself.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata:
  name: go-templating
spec:
  address: 127.0.0.1:6456
  plaintext: true
