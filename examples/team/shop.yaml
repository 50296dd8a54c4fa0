apiVersion: teams.example.org/v1alpha1
kind: Team
metadata:
  name: shop
spec:
  members: [consumer]
