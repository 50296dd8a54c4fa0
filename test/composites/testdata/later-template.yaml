apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: shops.GROUP}
spec:
  schema:
    group: GROUP
    apiVersion: v1
    kind: Shop
    spec: {region: string, privilege: string}
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {}
    steps:
    - name: render
      function: go-templating
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{ $spec := .observed.composite.resource.spec }}
            {{ $id := .observed.resources.database.resource.status.atProvider.id }}
            ---
            apiVersion: sql.m.example.com/v1
            kind: Database
            metadata:
              annotations: { {{ setResourceNameAnnotation "database" }} }
            spec: {forProvider: {region: "{{ $spec.region }}"}}
            ---
            apiVersion: sql.m.example.com/v1
            kind: User
            metadata:
              annotations: { {{ setResourceNameAnnotation "user" }} }
            spec: {forProvider: {region: "{{ $id | default "" }}", databaseId: "{{ $id }}"}}
            ---
            apiVersion: sql.m.example.com/v1
            kind: Grant
            metadata:
              annotations: { {{ setResourceNameAnnotation "grant" }} }
            spec: {forProvider: {region: north{{ if and $id $spec.privilege }}, privilege: {{ $spec.privilege }}{{ end }} }}
            ---
            apiVersion: GROUP/v1
            kind: Login
            metadata:
              annotations: { {{ setResourceNameAnnotation "login" }} }
            spec: {id: "{{ $id }}"}
            {{ if $spec.region }}
            ---
            apiVersion: GROUP/v1
            kind: Login
            metadata:
              annotations: { {{ setResourceNameAnnotation "with-spare" }} }
            spec: {spare: true{{ if $id }}, id: {{ $id }}{{ end }} }
            {{ end }}
    - {name: ready, function: auto-ready}
  resources:
  - {id: databases, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: Database}}
  - {id: users, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: User}}
  - {id: grants, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: Grant}}
  - {id: logins, produced: {apiVersion: GROUP/v1, kind: Login}}
