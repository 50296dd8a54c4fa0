# Stands for kcp's Workspace, with the fields that the blueprint uses.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: workspaces.tenancy.kcp.io
spec:
  group: tenancy.kcp.io
  scope: Cluster
  names: {kind: Workspace, plural: workspaces}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              URL: {type: string}
              cluster: {type: string}
              type: {type: object, additionalProperties: {type: string}}
