apiVersion: example.org/v1alpha1
kind: Project
metadata: {namespace: default, name: shop}
spec: {owner: first@example.org}
