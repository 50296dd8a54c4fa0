# What krop writes and reads of kcp v0.33, as strict as kcp's own definitions. Defaults stand for what kcp's controllers write.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: apiexports.apis.kcp.io}
spec:
  group: apis.kcp.io
  scope: Cluster
  names: {plural: apiexports, singular: apiexport, kind: APIExport, listKind: APIExportList}
  versions:
  - name: v1alpha2
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              permissionClaims:
                type: array
                items:
                  type: object
                  required: [resource, verbs]
                  properties:
                    group: {type: string}
                    resource: {type: string}
                    identityHash: {type: string}
                    verbs: {type: array, items: {type: string}}
              resources:
                type: array
                items:
                  type: object
                  required: [group, name, schema]
                  properties:
                    group: {type: string}
                    name: {type: string}
                    schema: {type: string}
                    storage:
                      type: object
                      properties:
                        virtual:
                          type: object
                          required: [reference]
                          properties:
                            reference:
                              type: object
                              required: [kind, name]
                              properties:
                                apiGroup: {type: string}
                                kind: {type: string}
                                name: {type: string}
          status: {type: object, default: {identityHash: "of the export"}, properties: {identityHash: {type: string}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: apibindings.apis.kcp.io}
spec:
  group: apis.kcp.io
  scope: Cluster
  names: {plural: apibindings, singular: apibinding, kind: APIBinding, listKind: APIBindingList}
  versions:
  - name: v1alpha2
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status: {type: object, default: {phase: Bound}, properties: {phase: {type: string}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: apiresourceschemas.apis.kcp.io}
spec:
  group: apis.kcp.io
  scope: Cluster
  names: {plural: apiresourceschemas, singular: apiresourceschema, kind: APIResourceSchema, listKind: APIResourceSchemaList}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clustercachedresources.cache.kcp.io}
spec:
  group: cache.kcp.io
  scope: Cluster
  names: {plural: clustercachedresources, singular: clustercachedresource, kind: ClusterCachedResource, listKind: ClusterCachedResourceList}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [group, version, resource]
            properties:
              group: {type: string}
              version: {type: string}
              resource: {type: string}
              names: {type: array, items: {type: string}}
              labelSelector: {type: object, properties: {matchLabels: {type: object, additionalProperties: {type: string}}}}
          status: {type: object, default: {phase: Ready, identityHash: any}, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clustercachedresourceendpointslices.cache.kcp.io}
spec:
  group: cache.kcp.io
  scope: Cluster
  names: {plural: clustercachedresourceendpointslices, kind: ClusterCachedResourceEndpointSlice}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [clusterCachedResource, export]
            properties:
              clusterCachedResource: {type: object, required: [name], properties: {path: {type: string}, name: {type: string}}}
              export: {type: object, required: [name], properties: {path: {type: string}, name: {type: string}}}
              partition: {type: string}
          status:
            type: object
            default: {}
            properties:
              conditions:
                type: array
                default: [{type: ResourceValid, status: "True"}, {type: APIExportValid, status: "True"}, {type: PartitionValid, status: "True"}]
                items: {type: object, properties: {type: {type: string}, status: {type: string}}}
              endpoints:
                type: array
                items:
                  type: object
                  required: [url]
                  properties:
                    url: {type: string}
                    shards:
                      type: object
                      properties:
                        matchAll: {type: boolean}
                        selector: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: apiexportendpointslices.apis.kcp.io}
spec:
  group: apis.kcp.io
  scope: Cluster
  names: {plural: apiexportendpointslices, kind: APIExportEndpointSlice}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [export]
            properties:
              export: {type: object, required: [name], properties: {path: {type: string}, name: {type: string}}}
              partition: {type: string}
          status:
            type: object
            default: {}
            properties:
              conditions:
                type: array
                default: [{type: APIExportValid, status: "True"}, {type: PartitionValid, status: "True"}]
                items: {type: object, properties: {type: {type: string}, status: {type: string}}}
              endpoints:
                type: array
                items:
                  type: object
                  required: [url]
                  properties:
                    url: {type: string}
                    shards:
                      type: object
                      properties:
                        matchAll: {type: boolean}
                        selector: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: partitions.topology.kcp.io}
spec:
  group: topology.kcp.io
  scope: Cluster
  names: {plural: partitions, kind: Partition}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {selector: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
