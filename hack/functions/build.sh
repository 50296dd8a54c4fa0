#!/usr/bin/env bash
# Builds the public composition functions, which are the tools of go.mod, from Go modules alone. Beside each program goes a copy of its
# module, NAME.module, in which tests find its examples.
# usage: build.sh SOURCE OUT
#   SOURCE  unused: these modules build where they are
#   OUT     folder that takes the binaries
set -euo pipefail

out=$2
cd "$(dirname "${BASH_SOURCE[0]}")"

export GOFLAGS='' CGO_ENABLED=0

# No other build shares these packages. Most are Kubernetes' clients and types, which a function links and hardly runs: they
# compile faster without optimization.
flags=(-gcflags=all=-dwarf=false)
for idle in k8s.io/api k8s.io/client-go k8s.io/kube-openapi k8s.io/apiextensions-apiserver sigs.k8s.io/controller-runtime; do
  flags+=("-gcflags=$idle/...=-dwarf=false -N -l")
done
go build -mod=readonly -buildvcs=false "${flags[@]}" -ldflags '-s -w' -o "$out/" tool

go list -mod=readonly -f '{{.ImportPath}} {{.Dir}}' tool | while read -r package dir; do
  cp -R "$dir" "$out/${package##*/}.module"
done
chmod -R u+w "$out"
