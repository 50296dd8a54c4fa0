# Stand-ins for the kinds of Crossplane's AWS provider, and krop's right to create them.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: buckets.s3.aws.upbound.io}
spec:
  group: s3.aws.upbound.io
  names: {kind: Bucket, plural: buckets}
  scope: Cluster
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {spec: &any {type: object, x-kubernetes-preserve-unknown-fields: true}, status: *any}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: bucketacls.s3.aws.upbound.io}
spec:
  group: s3.aws.upbound.io
  names: {kind: BucketACL, plural: bucketacls}
  scope: Cluster
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {spec: &any {type: object, x-kubernetes-preserve-unknown-fields: true}, status: *any}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-buckets}
rules:
- {apiGroups: [""], resources: [namespaces], verbs: [get, create]}
- apiGroups: [s3.aws.upbound.io]
  resources: [buckets, bucketacls]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-buckets}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-buckets}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}]
