#!/usr/bin/env bash
# Builds the operators of the test bed from Go modules alone. Beside them go their CRDs, as
# operators.crds. go.mod has the versions of krop's own libraries, so that most comes from the build cache. CloudNativePG would
# raise them, so it has a module file of its own.
# usage: build.sh SOURCE OUT
#   SOURCE  unused: this module builds where it is
#   OUT     folder that takes the binary
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")"
go build -mod=readonly -buildvcs=false -ldflags '-s -w' -o "$2/operators" .
go mod download -modfile=cloudnative-pg.mod github.com/cloudnative-pg/cloudnative-pg
postgres=$(go list -modfile=cloudnative-pg.mod -mod=readonly -m -f '{{.Dir}}' github.com/cloudnative-pg/cloudnative-pg)
certificates=$(go list -mod=readonly -m -f '{{.Dir}}' github.com/cert-manager/cert-manager)
mkdir "$2/operators.crds"
cp "$postgres"/config/crd/bases/*.yaml "$certificates"/deploy/crds/cert-manager.io_*.yaml "$2/operators.crds"
"$2/operators" --print-crds >"$2/operators.crds/sql.example.com.yaml"
chmod -R u+w "$2"
