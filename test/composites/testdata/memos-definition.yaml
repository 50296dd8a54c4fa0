apiVersion: apiextensions.crossplane.io/v1
kind: CompositeResourceDefinition
metadata: {name: xmemos.GROUP}
spec:
  group: GROUP
  names: {kind: XMemo, plural: xmemos}
  claimNames: {kind: Memo, plural: memos}
  versions:
  - name: v1beta1
    served: true
    schema: &schema
      openAPIV3Schema:
        properties:
          spec:
            type: object
            x-kubernetes-validations:
            - {rule: "!has(self.text) ||\n self.text != 'secret'", message: tell no secrets}
            properties:
              text: {type: string, nullable: true}
              port: {x-kubernetes-int-or-string: true}
              due: {type: string, format: date}
              extra: {x-kubernetes-preserve-unknown-fields: true}
          status:
            type: object
            properties:
              state: {type: string}
              deep:
                type: object
                properties:
                  a.b: {type: array, items: {type: object, properties: {id: {type: integer}}}}
                  free: {type: object, x-kubernetes-preserve-unknown-fields: true}
                  unset: {type: string}
  - name: v1
    served: true
    referenceable: true
    schema: *schema
    additionalPrinterColumns:
    - {name: State, type: string, jsonPath: .status.state}
    - {name: Gone, type: string, jsonPath: .status.gone}
