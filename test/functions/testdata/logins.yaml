# function-patch-and-transform makes a Secret of the connection details.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: logins}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Login, spec: {user: string}}
  pipeline:
    steps:
    - name: patch
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - name: account
          base: {apiVersion: v1, kind: ConfigMap}
          patches: [{type: FromCompositeFieldPath, fromFieldPath: spec.user, toFieldPath: data.user}]
          connectionDetails: [{name: user, type: FromFieldPath, fromFieldPath: data.user}]
  resources:
  - {id: accounts, target: host, produced: {apiVersion: v1, kind: ConfigMap, namespace: default}}
  - {id: connections, produced: {apiVersion: v1, kind: Secret}}
