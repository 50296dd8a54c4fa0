# A kind whose only sign of state is the finalizer that its operator adds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: archives.operator.example.org}
spec:
  group: operator.example.org
  scope: Namespaced
  names: {kind: Archive, plural: archives}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object}}}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-archives}
rules:
- {apiGroups: [operator.example.org], resources: [archives], verbs: [get, list, watch, create, update, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-archives}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-archives}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}
