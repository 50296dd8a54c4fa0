apiVersion: krop.opendefense.cloud/v1alpha1
kind: Host
metadata: {name: eu}
spec:
  kubeconfigSecretRef: {namespace: default, name: eu}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata: {name: counter}
spec: {address: "ADDRESS", plaintext: true}
