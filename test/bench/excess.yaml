# Ways past the limits of an instance that hostile.yaml doesn't have. what picks one.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: surfeits}
spec:
  schema:
    group: bench.example.org
    apiVersion: v1
    kind: Surfeit
    spec:
      what: string
      text: string | default=""
      matched: string | pattern="a{1000}"
  resources:
  - id: selected
    externalRef:
      apiVersion: v1
      kind: ConfigMap
      metadata:
        selector: {matchLabels: {selected: "${schema.spec.what}"}}
  - id: first
    includeWhen: ["${schema.spec.what == 'children'}"]
    forEach: [{i: "${lists.range(1000)}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "a${string(i)}"}
  - id: second
    includeWhen: ["${schema.spec.what == 'children'}"]
    forEach: [{i: "${lists.range(1000)}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "b${string(i)}"}
  - id: copies
    includeWhen: ["${schema.spec.what == 'copies'}"]
    forEach: [{i: "${lists.range(100)}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "c${string(i)}"}
      data: {x: "${schema.spec.text}"}
  - id: names
    includeWhen: ["${schema.spec.what == 'names'}"]
    forEach: [{i: "${lists.range(1000)}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.spec.text}${string(i)}"}
  - id: work
    includeWhen: ["${schema.spec.what == 'work'}"]
    forEach: [{i: "${lists.range(100)}"}]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "w${string(i)}"}
      data: {x: "${string(lists.range(300).all(a, lists.range(300).all(b, a + b + i >= 0)))}"}
