apiVersion: example.org/v1alpha1
kind: Disk
metadata: {name: archive}
spec: {zones: [east, west]}
