apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: larders}
spec:
  schema:
    group: authoring.example.org
    apiVersion: v1alpha1
    kind: Larder
    description: A store with an optional lock.
    spec:
      locked: boolean | default=true
      shelves: integer | default=2 validation="self % 2 == 0" message="must be even"
    validations:
    - {rule: self.locked || self.shelves < 10, message: a large larder needs a lock, fieldPath: .locked}
    status:
      store: ${variables.name}
  variables:
    name: ${schema.metadata.name}-store
    labels: {larder: "${schema.metadata.name}"}
    code: '${has(lock.metadata) ? string(lock.data.code) : "none"}'
  resources:
  - id: sign
    after: [store, lock]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${variables.name}-sign"}}
  - id: store
    holdsData: true
    optional: [lock]
    readyWhen: ["${has(store.data.open)}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${variables.name}", labels: "${variables.labels}"}
      data: {code: "${variables.code}"}
  - id: lock
    includeWhen: ["${schema.spec.locked}"]
    template: {apiVersion: v1, kind: Secret, metadata: {name: "${schema.metadata.name}"}, stringData: {code: sesame}}
  - id: journal
    holdsData: true
    optional: [lock]
    forEach: [{of: "${[?lock.?metadata.name]}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${of}-journal"}}
