# An object of this kind stores the address that `krop bootstrap` was given.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: blueprintendpointslices.endpoints.krop.opendefense.cloud
spec:
  group: endpoints.krop.opendefense.cloud
  scope: Cluster
  names:
    plural: blueprintendpointslices
    singular: blueprintendpointslice
    kind: BlueprintEndpointSlice
    listKind: BlueprintEndpointSliceList
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    schema:
      openAPIV3Schema:
        description: BlueprintEndpointSlice says where krop serves a published blueprint. It is written by krop.
        type: object
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          status:
            type: object
            properties:
              endpoints:
                description: endpoints are the addresses of the export.
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [url]
                items:
                  type: object
                  required: [url]
                  properties:
                    url:
                      description: url is the address that shards forward requests to.
                      type: string
                      minLength: 1
                    shards:
                      description: shards are those that the address is for. kcp v0.32 ignores it, and compares the address with the shard's own.
                      type: object
                      properties:
                        matchAll:
                          description: matchAll says that the address is for all shards.
                          type: boolean
                        selector:
                          description: selector chooses shards by their labels.
                          type: object
                          properties:
                            matchLabels:
                              type: object
                              additionalProperties: {type: string}
