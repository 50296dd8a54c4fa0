apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: NAME}
spec:
  schema:
    group: NAME.example.org
    apiVersion: v1alpha1
    kind: Store
    shortNames: [stNAME]
    spec:
      text: string | default="first"
      tier: string | default="small"
      extra: boolean | default=false
      reads: string | default=""
      note: string
    status:
      echo: ${settings.data.text}
    additionalPrinterColumns:
    - {name: Tier, type: string, jsonPath: .spec.tier}
    selectableFields:
    - jsonPath: .spec.tier
  dataPolicy: {allowed: [Delete, Orphan, Retain]}
  resources:
  - id: login
    holdsData: true
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-login"}
      stringData: {password: "${schema.spec.text}"}
  # The schema takes any tier. Only krop's dry run of this label rejects one.
  - id: settings
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-settings", labels: {tier: "${schema.spec.tier}"}}
      data: {text: "${schema.spec.text}"}
  - id: extra
    includeWhen: ["${schema.spec.extra}"]
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-extra"}
  - id: input
    includeWhen: ["${schema.spec.reads != ''}"]
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.reads}"}}
  - id: output
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-output"}
      data: {text: "${input.data.text}"}
