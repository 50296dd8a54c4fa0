# Lets krop compose the kinds of the test bed's Crossplane provider.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-sql}
rules:
- apiGroups: [sql.example.com, sql.m.example.com]
  resources: [databases, users, grants]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-sql}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-sql}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}
---
# Compositions usually have connection Secrets written here.
apiVersion: v1
kind: Namespace
metadata: {name: crossplane-system}
