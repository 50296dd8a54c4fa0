apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: NAME}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [NAME.example.org], apiVersions: ["*"], resources: [stores], operations: [CREATE]}]
  reinvocationPolicy: Never
  matchConditions: [{name: asked, expression: "object.metadata.name == 'mutated'"}]
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: "Object{spec: Object.spec{zone: 'chosen'}}"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: NAME}
spec:
  policyName: NAME
