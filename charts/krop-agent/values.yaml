# A cluster has one agent, so all objects are called krop-agent, whatever the release's name is. docs/consumers/connect-a-cluster.md has the steps.

image:
  # Required. Where you have pushed krop's image, such as registry.example.org/krop.
  repository: ""
  # The version of the chart if empty.
  tag: ""
  # sha256:..., takes the place of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# One replica syncs, and all answer the webhook.
replicas: 2

resources:
  requests: {cpu: 50m, memory: 100Mi}
  limits: {memory: 256Mi}

# Leaves out the ValidatingAdmissionPolicy that keeps a deletion's --cascade until the agent has seen it.
skipAdmissionPolicy: false

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  labels: {}

# More flags of krop agent, such as -v=2.
extraArgs: []
# Such as HTTPS_PROXY and NO_PROXY.
env: []

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# If empty, replicas prefer different nodes.
affinity: {}
