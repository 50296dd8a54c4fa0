apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: notes}
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: Note, spec: {text: string}}
  resources: []
