# Kinds that tests compile against: core kinds in short, and a CRD as a provider would have.
- apiVersion: v1
  kind: ConfigMap
  plural: configmaps
  namespaced: true
  properties:
    data: {type: object, additionalProperties: {type: string}}
    binaryData: {type: object, additionalProperties: {type: string, format: byte}}
    immutable: {type: boolean}
- apiVersion: v1
  kind: Secret
  plural: secrets
  namespaced: true
  properties:
    data: {type: object, additionalProperties: {type: string, format: byte}}
    stringData: {type: object, additionalProperties: {type: string}}
    type: {type: string}
- apiVersion: v1
  kind: Namespace
  plural: namespaces
  properties:
    spec: {type: object, properties: {finalizers: {type: array, items: {type: string}}}}
    status: {type: object, properties: {phase: {type: string}}}
- apiVersion: v1
  kind: ServiceAccount
  plural: serviceaccounts
  namespaced: true
  properties: {}
- apiVersion: v1
  kind: Service
  plural: services
  namespaced: true
  properties:
    spec:
      type: object
      properties:
        clusterIP: {type: string}
        selector: {type: object, additionalProperties: {type: string}}
        type: {type: string}
        ports:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              port: {type: integer, format: int32}
              targetPort: {x-kubernetes-int-or-string: true}
    status:
      type: object
      properties:
        loadBalancer:
          type: object
          properties:
            ingress:
              type: array
              items: {type: object, properties: {ip: {type: string}, hostname: {type: string}}}
- apiVersion: apps/v1
  kind: Deployment
  plural: deployments
  namespaced: true
  properties:
    spec:
      type: object
      properties:
        replicas: {type: integer, format: int32}
        selector: {type: object, properties: {matchLabels: {type: object, additionalProperties: {type: string}}}}
        template:
          type: object
          properties:
            metadata: {type: object, properties: {labels: {type: object, additionalProperties: {type: string}}}}
            spec:
              type: object
              properties:
                containers:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    properties:
                      name: {type: string}
                      image: {type: string}
                      args: {type: array, items: {type: string}}
                      envFrom: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}
                      env:
                        type: array
                        items: {type: object, properties: {name: {type: string}, value: {type: string}}}
    status:
      type: object
      properties:
        availableReplicas: {type: integer, format: int32}
        conditions:
          type: array
          items: {type: object, properties: {type: {type: string}, status: {type: string}}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  plural: horizontalpodautoscalers
  namespaced: true
  properties:
    spec:
      type: object
      properties:
        maxReplicas: {type: integer, format: int32}
        scaleTargetRef: {type: object, properties: {apiVersion: {type: string}, kind: {type: string}, name: {type: string}}}
- apiVersion: demo.example.org/v1
  kind: Server
  plural: servers
  namespaced: true
  properties:
    spec:
      type: object
      properties:
        size: {type: integer}
        engine: {type: string}
        options: {type: object, x-kubernetes-preserve-unknown-fields: true}
    status:
      type: object
      properties:
        endpoint: {type: string}
        port: {type: integer}
        phase: {type: string}
        details: {type: object, x-kubernetes-preserve-unknown-fields: true}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  plural: customresourcedefinitions
  properties:
    spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
    status: {type: object, x-kubernetes-preserve-unknown-fields: true}
- apiVersion: demo.example.org/v1
  kind: Database
  plural: databases
  namespaced: true
  properties:
    spec:
      type: object
      required: [engine, size, storage]
      properties:
        engine: {type: string, enum: [postgres, mysql]}
        size: {type: integer, minimum: 1, maximum: 16}
        name: {type: string, pattern: "^[a-z]+$", maxLength: 8}
        storage: {type: string, default: fast}
        users:
          type: array
          items: {type: object, required: [name], properties: {name: {type: string, minLength: 1}, share: {type: number, exclusiveMinimum: true, minimum: 0}}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  plural: rolebindings
  namespaced: true
  properties:
    roleRef:
      type: object
      required: [apiGroup, kind, name]
      properties: {apiGroup: {type: string}, kind: {type: string, enum: [Role, ClusterRole]}, name: {type: string}}
- apiVersion: batch/v1
  kind: Job
  plural: jobs
  namespaced: true
  properties:
    spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
