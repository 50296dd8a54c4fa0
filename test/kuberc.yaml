# kubectl's defaults in tests, set by hack/test.sh. The tutorials, the demo's story and the releases' documented commands run without them.
apiVersion: kubectl.config.k8s.io/v1beta1
kind: Preference
defaults:
# To patch a custom kind, kubectl fetches /openapi/v2, which kcp builds anew for each request. The patch is the same without it.
- command: apply
  options: [{name: openapi-patch, default: "false"}]
