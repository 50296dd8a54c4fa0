#!/usr/bin/env bash
# Builds the OCI registry of the test bed from Go modules alone. go.mod has the versions of krop's own libraries, so that gRPC,
# protobuf and Prometheus' client come from the build cache.
# usage: build.sh SOURCE OUT
#   SOURCE  unused: this module builds where it is
#   OUT     folder that takes the binary
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")"
go build -mod=readonly -buildvcs=false -ldflags '-s -w' -o "$2/registry" .
