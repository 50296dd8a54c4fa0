# The Composition in example/multistep of function-patch-and-transform comes without its XRD.
apiVersion: apiextensions.crossplane.io/v2
kind: CompositeResourceDefinition
metadata: {name: xrs.example.crossplane.io}
spec:
  group: example.crossplane.io
  names: {kind: XR, plural: xrs}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    referenceable: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [location]
            properties:
              location: {type: string}
              acl: {type: string, default: private}
