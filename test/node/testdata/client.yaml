# kcp's users, and the Pod in which they run their commands.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: admin}
spec:
  commonName: admin
  subject: {organizations: ["system:kcp:admin"]}
  secretName: admin
  issuerRef: {name: kcp-front-proxy-client-issuer}
  usages: [client auth]
  privateKey: {algorithm: ECDSA}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: provider}
spec:
  commonName: provider
  subject: {organizations: [providers]}
  secretName: provider
  issuerRef: {name: kcp-front-proxy-client-issuer}
  usages: [client auth]
  privateKey: {algorithm: ECDSA}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: consumer}
spec:
  commonName: consumer
  secretName: consumer
  issuerRef: {name: kcp-front-proxy-client-issuer}
  usages: [client auth]
  privateKey: {algorithm: ECDSA}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  volumes:
  - {name: admin, secret: {secretName: admin}}
  - {name: provider, secret: {secretName: provider}}
  - {name: consumer, secret: {secretName: consumer}}
  containers:
  - name: client
    image: node.test/client:1
    command: [sleep, 365d]
    env: [{name: HOME, value: /tmp}]
    resources: {requests: {cpu: 50m}}
    volumeMounts:
    - {name: admin, mountPath: /users/admin}
    - {name: provider, mountPath: /users/provider}
    - {name: consumer, mountPath: /users/consumer}
