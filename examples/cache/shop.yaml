apiVersion: services.example.org/v1alpha1
kind: Cache
metadata:
  name: shop
spec:
  rotation: initial
