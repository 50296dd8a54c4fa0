#!/usr/bin/env bash
# Runs a pinned Go tool. The tools are outside go.work, so that they raise the version of none of krop's libraries.
# usage: tool.sh NAME [ARGUMENT...]
set -euo pipefail

name=${1:?usage: tool.sh NAME [ARGUMENT...]}
module=tools
[ "$name" != golangci-lint ] || module=lint
# Compilers and linters spend a fifth of their time on collecting garbage. They may use memory instead.
export GOGC=400 GOMEMLIMIT=6GiB
# -n builds the tool and prints its path. The tool itself has to see go.work.
program=$(GOWORK=off go -C "$(dirname "${BASH_SOURCE[0]}")/$module" tool -n "$name")
exec "$program" "${@:2}"
