# Takes the API but does not let krop write Secrets or ConfigMaps: instances are refused, and the answer names the claims.
apiVersion: apis.kcp.io/v1alpha2
kind: APIBinding
metadata:
  name: databases
spec:
  reference:
    export:
      path: root:provider
      name: databases.db.example.org
  permissionClaims:
  - group: ""
    resource: configmaps
    verbs: ["*"]
    state: Rejected
    selector: {matchAll: true}
  - group: ""
    resource: secrets
    verbs: ["*"]
    state: Rejected
    selector: {matchAll: true}
  - group: ""
    resource: namespaces
    verbs: [get]
    state: Accepted
    selector: {matchAll: true}
