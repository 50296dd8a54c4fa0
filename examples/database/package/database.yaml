# With provider/ and backup/, this header makes the example a package.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: PackageHeader
metadata:
  name: database
spec:
  version: 1.0.0
  description: The API Database, with a nightly backup.
  dependsOn:
  - {name: go-templating, version: ^0.13}
