# The kinds that blueprints may compose on this cluster (target: host). It is the limit of what anybody who may
# write blueprints, in any workspace that has bound krop's export, can reach here through krop, reading included, in the
# namespaces that are open to it: a blueprint can show a Secret that krop may read to a consumer. Trim the list, or add your own kinds
# in a role like this.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: krop-child-kinds
rules:
- apiGroups: [""]
  resources: [configmaps, secrets, serviceaccounts]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: krop-child-kinds
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: krop-child-kinds
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: User
  name: krop
