apiVersion: GROUP/v1
kind: Database
metadata: {name: GROUP, labels: {test: provider}, annotations: {crossplane.io/external-name: data/GROUP}}
spec: {forProvider: {region: north}}
---
apiVersion: GROUP/v1
kind: User
metadata: {name: GROUP}
spec: {forProvider: {region: north}, writeConnectionSecretToRef: {SECRET}}
---
apiVersion: GROUP/v1
kind: Grant
metadata: {name: GROUP}
spec: {forProvider: {region: north, privilege: read, databaseSelector: {matchLabels: {test: provider}}, userRef: {name: GROUP}}}
