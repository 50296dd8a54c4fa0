apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: signs}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Sign, spec: {text: string}}
  pipeline:
    steps:
    - name: patch
      function: signs
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - name: front
          base: {apiVersion: v1, kind: ConfigMap}
          patches: [{type: FromCompositeFieldPath, fromFieldPath: spec.text, toFieldPath: data.text}]
        - name: back
          base: {apiVersion: v1, kind: ConfigMap}
  resources:
  - {id: fronts, produced: {apiVersion: v1, kind: ConfigMap, keys: [front]}}
  - {id: backs, target: provider, produced: {apiVersion: v1, kind: ConfigMap, namespace: default}}
