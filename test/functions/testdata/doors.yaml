# function-patch-and-transform withholds the key until somebody has written a code into the lock. Neither child has a name.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: doors}
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: Door
    spec: {size: string}
    status:
      code: ${pipeline.status.?code.optMap(code, string(code))}
  pipeline:
    steps:
    - name: patch
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - name: lock
          base: {apiVersion: v1, kind: ConfigMap}
          readinessChecks: [{type: NonEmpty, fieldPath: data.code}]
          patches:
          - {type: ToCompositeFieldPath, fromFieldPath: data.code, toFieldPath: status.code}
          - type: FromCompositeFieldPath
            fromFieldPath: spec.size
            toFieldPath: data.text
            transforms: [{type: map, map: {small: 80cm, large: 120cm}}]
        - name: key
          base: {apiVersion: v1, kind: ConfigMap}
          readinessChecks: [{type: None}]
          patches:
          - {type: FromCompositeFieldPath, fromFieldPath: status.code, toFieldPath: data.text, policy: {fromFieldPath: Required}}
  resources:
  - id: locks
    target: host
    produced: {apiVersion: v1, kind: ConfigMap, namespace: default, keys: [lock]}
  - id: keys
    produced: {apiVersion: v1, kind: ConfigMap}
