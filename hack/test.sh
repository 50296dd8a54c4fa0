#!/usr/bin/env bash
# Runs tests, each of them once. If CI is set, a skipped test fails the run, unless hack/skips lists it.
# usage: [REPORT=FILE] test.sh PACKAGES [FLAG...]
#   REPORT  keeps the events of go test -json
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

read -ra packages <<<"${1:?no package is selected}"
report=${REPORT-}
if [ -z "$report" ]; then
  report=$(mktemp)
  trap 'rm -f "$report"' EXIT
fi

imports=$(go list -f '{{.TestImports}}{{.XTestImports}}' "${packages[@]}")
[[ $imports != */krop/test/browser* ]] || hack/chromium.sh

# tool.sh tunes the garbage collector for the compiler. Tests run with Go's defaults.
hack/tool.sh gotestsum --format standard-quiet --jsonfile "$report" -- "${packages[@]}" -exec 'env -u GOGC -u GOMEMLIMIT' "${@:2}"
[ -z "${CI-}" ] || go run ./hack/skips <"$report"
