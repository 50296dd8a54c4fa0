# Lets krop compose cert-manager's Certificates on the host.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: krop-certificates}
rules:
- apiGroups: [cert-manager.io]
  resources: [certificates]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: krop-certificates}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: krop-certificates}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: krop}
---
# All consumers share this namespace. Replace root:provider with the path of the provider's workspace.
apiVersion: v1
kind: Namespace
metadata:
  name: certificates
  annotations: {krop.opendefense.cloud/open-to: "root:provider"}
---
# The rest is a private certificate authority: the ClusterIssuer example-ca.
apiVersion: v1
kind: Namespace
metadata: {name: cert-manager}
---
apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata: {name: self-signed}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {namespace: cert-manager, name: example-ca}
spec:
  isCA: true
  commonName: Example CA
  secretName: example-ca
  issuerRef: {kind: ClusterIssuer, name: self-signed}
---
apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata: {name: example-ca}
spec:
  ca: {secretName: example-ca}
