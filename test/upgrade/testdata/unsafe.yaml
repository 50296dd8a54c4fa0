# Blueprints that 7e92bdd9 has published, and by which consumers or providers reach each other. The namespace shared is on the host.
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: placements}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Placement, spec: {note: string}}
  resources:
  - id: app
    target: host
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: "${schema.metadata.namespace}", name: app}, stringData: {note: "${schema.spec.note}"}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: selections}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Selection, spec: {note: string}}
  resources:
  - id: app
    target: host
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: shared, name: app}
      spec:
        selector: {matchLabels: {app: "${schema.metadata.name}"}}
        template:
          metadata: {labels: {app: "${schema.metadata.name}"}}
          spec:
            containers: [{name: app, image: "example.org/app:1", envFrom: [{secretRef: {name: "${schema.spec.note}", optional: true}}]}]
  - id: service
    target: host
    template: {apiVersion: v1, kind: Service, metadata: {namespace: shared, name: web}, spec: {selector: {app: "${schema.metadata.name}"}, ports: [{port: 80}]}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: lookups}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Lookup, spec: {note: string}}
  resources:
  - id: logins
    target: provider
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, selector: {matchLabels: {store: "${schema.metadata.name}"}}}}
  - id: copy
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-lookup"}, data: {count: "${string(logins.size())}"}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: adoptions}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Adoption, spec: {note: string}}
  resources:
  - id: record
    target: provider
    conflictPolicy: Adopt
    naming: {exact: true}
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: "${schema.metadata.name}"}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: takings}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Taking, from: {resource: user, spec: [writeConnectionSecretToRef.name, writeConnectionSecretToRef.namespace]}}
  hosts: {namespaces: Isolated}
  resources:
  - id: user
    target: host
    template: {apiVersion: sql.example.com/v1, kind: User, metadata: {name: "${uniqueName}"}, spec: {forProvider: {region: north}}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: seeds}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Seed, spec: {note: string}}
  resources:
  - id: login
    template: {apiVersion: v1, kind: Secret, metadata: {name: seed}, stringData: {password: "${random.seededString(24, schema.metadata.name)}"}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: borrowers}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Borrower, spec: {note: string}}
  resources:
  - id: proxy
    target: host
    conflictPolicy: Adopt
    naming: {exact: true}
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: shared, name: proxy}, data: {upstream: provider}}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: readers}
spec:
  schema:
    {group: unsafe.example.org, apiVersion: v1, kind: Reader, spec: {note: string}}
  resources:
  - id: settings
    target: host
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: "${'set' + 'tings'}", name: zone}}
  - id: copy
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}-zone"}, data: "${settings.data}"}
