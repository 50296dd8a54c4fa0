#!/usr/bin/env bash
# Builds the programs of the host cluster, which are the tools of go.mod, from Go modules alone.
# usage: build.sh SOURCE OUT COMPONENT
#   SOURCE     unused: these modules build where they are
#   OUT        folder that takes the binaries
#   COMPONENT  kube for kube-apiserver, or kube-workloads for the other programs
set -euo pipefail

version=v1.36.8
out=$2
case $3 in
  kube) programs=(k8s.io/kubernetes/cmd/kube-apiserver) ;;
  kube-workloads) programs=(k8s.io/kubernetes/cmd/kube-{controller-manager,scheduler} sigs.k8s.io/kwok/cmd/kwok) ;;
esac
package=k8s.io/component-base/version

cd "$(dirname "${BASH_SOURCE[0]}")"
go build -mod=readonly -buildvcs=false -o "$out/" \
  -ldflags "-s -w -X $package.gitVersion=$version -X $package.gitMajor=1 -X $package.gitMinor=36 -X $package.gitTreeState=clean" \
  "${programs[@]}"
[ "$3" = kube-workloads ] || exit 0

# kwok does nothing without stages, which say what becomes of a node or a pod. Its module has some that take no time.
stages=$(go list -mod=readonly -m -f '{{.Dir}}' sigs.k8s.io/kwok)/kustomize/stage
for stage in "$stages"/node/fast/node-*.yaml "$stages"/pod/fast/pod-*.yaml; do
  echo ---
  cat "$stage"
done >"$out/kwok-stages.yaml"
