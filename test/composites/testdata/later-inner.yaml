apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: logins.GROUP}
spec:
  schema:
    group: GROUP
    apiVersion: v1
    kind: Login
    spec: {id: string, spare: boolean}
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
            ---
            apiVersion: sql.m.example.com/v1
            kind: User
            metadata:
              annotations: { {{ setResourceNameAnnotation "user" }} }
            spec: {forProvider: {region: north, databaseId: "{{ $spec.id }}"}}
            {{ if $spec.spare }}
            ---
            apiVersion: sql.m.example.com/v1
            kind: User
            metadata:
              annotations: { {{ setResourceNameAnnotation "spare" }} }
            spec: {forProvider: {region: north, comment: "for {{ .observed.resources.user.resource.status.atProvider.id }}"}}
            {{ end }}
    - {name: ready, function: auto-ready}
  resources:
  - {id: users, target: host, holdsData: true, produced: {apiVersion: sql.m.example.com/v1, kind: User}}
