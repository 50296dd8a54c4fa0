apiVersion: example.org/v1alpha1
kind: Website
metadata:
  name: blog
  namespace: default
spec:
  image: registry.example.org/blog:1
  replicas: 2
