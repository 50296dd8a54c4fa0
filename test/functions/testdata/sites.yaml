apiVersion: v1
kind: ConfigMap
metadata: {name: sizes}
data: {small: 1Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: registry}
stringData: {token: not-for-consumers}
---
# One function composes on all three planes. It asks for an object, gets a Secret, and sets the status.
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: sites}
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: Site
    spec: {text: string, pages: integer | default=2}
    status:
      greeting: ${string(pipeline.status.greeting)}
      pages: ${size(pages)}
  pipeline:
    reads: [sizes]
    steps:
    - name: render
      function: go-templating
      credentials: {registry: registry}
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{- $site := .observed.composite.resource }}
            {{- if gt (int $site.spec.pages) 5 }}{{ fail "a site has at most 5 pages" }}{{ end }}
            apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
            kind: ExtraResources
            requirements:
              sizes: {apiVersion: v1, kind: ConfigMap, namespace: default, matchName: sizes}
            {{- range $i := until (int $site.spec.pages) }}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: {{ $site.metadata.name }}-{{ $i }}
              annotations: { {{ setResourceNameAnnotation (print "page-" $i) }} }
            data: {text: {{ $site.spec.text }}}
            {{- end }}
            {{- range dig "requiredResources" "sizes" "items" list . }}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata:
              annotations: { {{ setResourceNameAnnotation "record" }} }
            data: {text: {{ .resource.data.small }}}
            {{- end }}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: server
              namespace: kube-system # the blueprint decides
              annotations: { {{ setResourceNameAnnotation "server" }} }
            data: {text: {{ (getCredentialData . "registry").token | toString | upper }}}
            ---
            apiVersion: example.org/v1
            kind: Site
            status: {greeting: {{ $site.spec.text }} from {{ $site.metadata.name }}}
  resources:
  - id: sizes
    target: provider
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: sizes}}
  - id: registry
    target: provider
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: registry}}
  - id: server
    target: host
    produced: {apiVersion: v1, kind: ConfigMap, namespace: default, keys: [server]}
  - id: record
    target: provider
    produced: {apiVersion: v1, kind: ConfigMap, namespace: default, keys: [record]}
  - id: pages
    produced: {apiVersion: v1, kind: ConfigMap, keys: ["page-*"], after: [server]}
  - id: contents
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}-contents"}
      data: {text: '${pages.map(page, page.metadata.name).join("+")}'}
