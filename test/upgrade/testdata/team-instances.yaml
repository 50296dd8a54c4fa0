apiVersion: example.org/v1alpha1
kind: Team
metadata: {namespace: default, name: current}
spec: {lead: anna}
---
apiVersion: example.org/v1alpha1
kind: Team
metadata: {namespace: default, name: pinned}
spec: {lead: anna}
---
apiVersion: example.org/v1alpha1
kind: Team
metadata: {namespace: default, name: paused}
spec: {lead: anna}
---
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Usage
metadata: {name: shop-is-audited}
spec:
  of:
    apiVersion: example.org/v1alpha1
    kind: Project
    resourceRef: {namespace: default, name: shop}
  reason: audited
