apiVersion: services.example.org/v1alpha1
kind: ServerCertificate
metadata:
  name: shop
spec:
  domain: shop.example.org
