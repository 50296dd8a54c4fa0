#!/usr/bin/env bash
# Adds Hosts to the provider's workspace.
# usage: hosts.sh NAME=KUBECONFIG...
set -euo pipefail
for host in "$@"; do
  name=${host%%=*}
  kubectl create secret generic "$name" --from-file=kubeconfig="${host#*=}"
  kubectl apply -f - <<END
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Host
metadata: {name: $name}
spec:
  kubeconfigSecretRef: {namespace: default, name: $name}
END
done
kubectl wait --for=condition=Ready --timeout=60s hosts --all
