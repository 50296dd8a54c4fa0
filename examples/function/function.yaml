apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata:
  name: subnets
spec:
  address: 127.0.0.1:9443
  plaintext: true
