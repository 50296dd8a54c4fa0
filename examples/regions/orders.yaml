apiVersion: regions.example.org/v1alpha1
kind: PostgresDatabase
metadata:
  name: orders
spec:
  region: eu
