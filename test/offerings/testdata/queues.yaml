apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: queues.mq.example.org}
spec:
  group: mq.example.org
  scope: Namespaced
  names: {kind: Queue, plural: queues}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: State, type: string, jsonPath: .status.state}
    - {name: Image, type: string, jsonPath: .spec.image}
    schema:
      openAPIV3Schema:
        type: object
        description: "Keeps ${messages}: \e[1m all # of them"
        properties:
          spec:
            type: object
            required: [image]
            x-kubernetes-validations:
            - {rule: "self.image != 'small' || self.size != 7", message: too large for the image}
            properties:
              image: {type: string}
              size: {type: integer, default: 1, maximum: 9}
              secretName: {type: string}
              disk:
                type: object
                properties: {class: {type: string}, bytes: {x-kubernetes-int-or-string: true}}
          status:
            type: object
            properties:
              state: {type: string}
              url: {type: string}
              conditions:
                type: array
                items: {type: object, properties: {type: {type: string}, status: {type: string}}}
