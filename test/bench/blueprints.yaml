# Nothing but an instance.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: bares}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Bare
    spec: {text: string}
---
# Five ConfigMaps in the consumer's workspace that don't depend on each other.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: fives}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Five
    spec: {text: string}
  resources:
  - id: a
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-a"}
      data: {text: "${schema.spec.text}"}
  - id: b
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-b"}
      data: {text: "${schema.spec.text}"}
  - id: c
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-c"}
      data: {text: "${schema.spec.text}"}
  - id: d
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-d"}
      data: {text: "${schema.spec.text}"}
  - id: e
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-e"}
      data: {text: "${schema.spec.text}"}
---
# Five ConfigMaps on the host that don't depend on each other.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: hosteds}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Hosted
    spec: {text: string}
  resources:
  - id: a
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-a"}
      data: {text: "${schema.spec.text}"}
  - id: b
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-b"}
      data: {text: "${schema.spec.text}"}
  - id: c
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-c"}
      data: {text: "${schema.spec.text}"}
  - id: d
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-d"}
      data: {text: "${schema.spec.text}"}
  - id: e
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-e"}
      data: {text: "${schema.spec.text}"}
