apiVersion: services.example.org/v1alpha1
kind: PostgresCluster
metadata:
  name: shop
spec:
  size: 5Gi
