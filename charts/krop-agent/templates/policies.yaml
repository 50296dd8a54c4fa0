{{ if not .Values.skipAdmissionPolicy -}}
# A finalizer is the only trace of --cascade, and the garbage collector would remove it at once. It retries after this rejection.
# The chart can't know the APIs, so the policy recognises an instance by the agent's finalizer.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: krop-agent-cascade}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: ["*"], apiVersions: ["*"], resources: ["*"], operations: [UPDATE]}
    excludeResourceRules:
      - apiGroups: ["", apps, autoscaling, batch, policy, apiextensions.k8s.io, apiregistration.k8s.io, admissionregistration.k8s.io,
          certificates.k8s.io, coordination.k8s.io, discovery.k8s.io, events.k8s.io, flowcontrol.apiserver.k8s.io, networking.k8s.io,
          node.k8s.io, rbac.authorization.k8s.io, resource.k8s.io, scheduling.k8s.io, storage.k8s.io]
        apiVersions: ["*"]
        resources: ["*"]
        operations: ["*"]
  matchConditions:
    - name: deleted-instance
      expression: >-
        has(oldObject.metadata.deletionTimestamp) &&
        'agent.krop.opendefense.cloud/sync' in object.metadata.?finalizers.orValue([])
  validations:
    - expression: >-
        ['orphan', 'foregroundDeletion'].all(name, !(name in oldObject.metadata.finalizers) || name in object.metadata.finalizers ||
        object.metadata.?annotations[?'agent.krop.opendefense.cloud/cascade'].orValue('') in [name, 'orphan'])
      reason: Forbidden
      message: this finalizer stays until krop's agent has recorded the deletion's --cascade
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: krop-agent-cascade}
spec: {policyName: krop-agent-cascade, validationActions: [Deny]}
{{- end }}
