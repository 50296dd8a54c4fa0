# The agent adds the rules, the path and the caBundle.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: krop-agent}
webhooks:
  - name: agent.krop.opendefense.cloud
    admissionReviewVersions: [v1]
    clientConfig:
      service: {name: krop-agent, namespace: "{{ .Release.Namespace }}"}
    # Without an agent, writes are accepted. It reports rejections in the status when it is back.
    failurePolicy: Ignore
    # It creates the instance's namespace in the workspace.
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    matchConditions:
      - name: not-the-agent
        expression: request.userInfo.username != "system:serviceaccount:{{ .Release.Namespace }}:krop-agent"
---
# A protected instance can't be deleted without an agent either. An admission policy would come before the webhooks, and can't answer 409.
# This is a configuration of its own, since each release of the agent expects one webhook in the other.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: krop-agent-protection}
webhooks:
  # With the same name, the message doesn't depend on which of the two answers first.
  - name: agent.krop.opendefense.cloud
    admissionReviewVersions: [v1]
    clientConfig:
      service: {name: krop-agent, namespace: "{{ .Release.Namespace }}"}
    failurePolicy: Fail
    sideEffects: None
    timeoutSeconds: 25
    matchConditions:
      - name: protected-instance
        expression: >-
          oldObject != null && !has(oldObject.metadata.deletionTimestamp) &&
          'agent.krop.opendefense.cloud/sync' in oldObject.metadata.?finalizers.orValue([]) &&
          oldObject.metadata.?annotations[?'krop.opendefense.cloud/deletion-protection'].orValue('') == 'true' &&
          ['agent.krop.opendefense.cloud/deletion-policy', 'core.kbind.io/deletion-policy'].all(key,
          oldObject.metadata.annotations[?key].orValue('') in ['', 'Delete'])
