#!/usr/bin/env bash
# Builds kro's controller, which the benchmarks compare krop with, from Go modules alone. Beside it go the CRDs of its module, as
# kro-controller.crds. go.mod has the versions of krop's own libraries: both run the same code, and most comes from the build cache.
# usage: build.sh SOURCE OUT
#   SOURCE  unused: this module builds where it is
#   OUT     folder that takes the binary
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")"
go build -mod=readonly -buildvcs=false -ldflags '-s -w' -o "$2/kro-controller" tool
cp -R "$(go list -mod=readonly -m -f '{{.Dir}}' github.com/kubernetes-sigs/kro)/helm/crds" "$2/kro-controller.crds"
chmod -R u+w "$2"
