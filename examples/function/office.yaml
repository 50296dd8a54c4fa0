apiVersion: example.org/v1alpha1
kind: Network
metadata:
  name: office
  namespace: default
spec:
  range: 10.0.0.0/24
  subnets:
    printers: 28
    staff: 25
