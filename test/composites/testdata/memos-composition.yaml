---
apiVersion: apiextensions.crossplane.io/v1
kind: Composition
metadata:
  name: COLOUR
  labels: {paper: thin, colour: COLOUR}
spec:
  compositeTypeRef: {apiVersion: GROUP/v1, kind: XMemo}
  pipeline:
  - step: write
    functionRef: {name: function-go-templating}
    input:
      apiVersion: gotemplating.fn.crossplane.io/v1beta1
      kind: GoTemplate
      source: Inline
      inline:
        template: |
          {{ $memo := .observed.composite.resource }}
          apiVersion: v1
          kind: ConfigMap
          metadata:
            name: {{ $memo.spec.claimRef.name }}
            annotations:
              {{ setResourceNameAnnotation "COLOUR" }}
              gotemplating.fn.crossplane.io/ready: "True"
          data:
            seen: {{ list "COLOUR" (dig "status" "state" "" $memo) (dig "status" "deep" "" $memo) | toJson | quote }}
          ---
          apiVersion: GROUP/v1
          kind: XMemo
          status:
            state: filed
            deep: {a.b: [{id: 1}], free: {empty: {}, list: [true]}}
