apiVersion: krop.opendefense.cloud/v1alpha1
kind: Function
metadata: {name: counter}
spec: {address: "ADDRESS", plaintext: true}
