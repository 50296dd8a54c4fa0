apiVersion: GROUP/v1
kind: Memo
metadata:
  name: saved
  namespace: default
  creationTimestamp: "2026-01-01T00:00:00Z"
  finalizers: [finalizer.apiextensions.crossplane.io]
  generation: 3
  resourceVersion: "4711"
  uid: 0b1f6c5e-8a0c-4f6e-9d55-3c1f4d2a7b10
spec:
  text: hello
  port: 80
  due: "2026-02-01"
  extra: [1, two]
  compositeDeletePolicy: Background
  compositionRef: {name: red}
  compositionRevisionRef: {name: red-1a2b3c4}
  compositionSelector: {matchLabels: {paper: thin}}
  compositionUpdatePolicy: Automatic
  resourceRef: {apiVersion: GROUP/v1, kind: XMemo, name: saved-x7k2p}
status:
  state: old
  connectionDetails: {lastPublishedTime: "2026-01-01T00:00:00Z"}
  conditions:
  - {type: Ready, status: "True", reason: Available, lastTransitionTime: "2026-01-01T00:00:00Z"}
