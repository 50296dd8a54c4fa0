# One of many offerings, as a template of Go. They differ in kind, fields, expressions and the kinds of children.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: "offer{{.Number}}things"}
spec:
  schema:
    group: many.example.org
    apiVersion: v1
    kind: Offer{{.Number}}Thing
    spec:
      image: string | default="example.org/app:{{.Number}}"
      replicas: integer | default=1 minimum=1 maximum=10
      settings: "map[string]string | default={}"
      exposed: boolean | default=true
      {{- range .Fields}}
      option{{$.Number}}x{{.}}: string | default="{{.}}" validation="self != 'not {{$.Number}}'"
      {{- end}}
    status:
      app: ${app.metadata.name}
    additionalPrinterColumns:
    - {name: App, type: string, jsonPath: .status.app}
  resources:
  - id: app
    target: host
    template:
      {{- if .Workload}}
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      spec:
        replicas: ${schema.spec.replicas}
        selector: {matchLabels: {app: "${schema.metadata.name}"}}
        template:
          metadata: {labels: {app: "${schema.metadata.name}"}}
          spec:
            containers:
            - name: app
              image: ${schema.spec.image}
              envFrom: [{configMapRef: {name: "${settings.metadata.name}"}}]
      {{- else}}
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}-app"}
      data: {image: "${schema.spec.image}", settings: "${settings.metadata.name}"}
      {{- end}}
    readyWhen:
    - ${app.metadata.name != 'not {{.Number}}'}
  - id: settings
    target: host
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: ${schema.spec.settings}
  - id: account
    template:
      apiVersion: v1
      kind: ServiceAccount
      metadata: {name: "${schema.metadata.name}"}
  - id: access
    includeWhen:
    - ${schema.spec.exposed}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-access"}
      data:
        app: ${app.metadata.name}
        {{- range .Fields}}
        option{{.}}: ${schema.spec.option{{$.Number}}x{{.}} + account.metadata.name}
        {{- end}}
  - id: key
    template:
      apiVersion: v1
      kind: Secret
      metadata: {name: "${schema.metadata.name}-key"}
      stringData: {account: "${account.metadata.name}"}
