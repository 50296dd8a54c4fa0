# The package that database depends on: the function of its nightly backup.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: PackageHeader
metadata:
  name: go-templating
spec:
  version: 0.13.3
  description: A function-go-templating that runs already.
---
# Set the address of your function before you push this. With an image instead, krop runs the function on the administrator's host.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata:
  name: go-templating
spec:
  address: go-templating.functions.svc:9443
  plaintext: true
