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
