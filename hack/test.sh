#!/usr/bin/env bash
# Runs tests, each of them once. If CI is set, a skipped test fails the run, unless hack/skips lists it.
# usage: [REPORT=FILE] [RACED=PACKAGES] test.sh PACKAGES [FLAG...]
#   REPORT  keeps the events of go test -json
#   RACED   run with the race detector, before the other packages
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

read -ra packages <<<"${1:?no package is selected}"
read -ra raced <<<"${RACED-}"
unset RACED # tests may run this script
flags=("${@:2}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
report=${REPORT:-$work/report}
: >"$report"

imports=$(go list -f '{{.TestImports}}{{.XTestImports}}' "${packages[@]}")
[[ $imports != */krop/test/browser* ]] || hack/chromium.sh

plain=()
for package in "${packages[@]}"; do
  [[ " ${raced[*]-} " == *" $package "* ]] || plain+=("$package")
done

status=0
gotestsum=(hack/tool.sh gotestsum --format standard-quiet --jsonfile "$work/events" --)

# tool.sh tunes the garbage collector for the compiler. Tests run with Go's defaults.
run() {
  : >"$work/events"
  "$@" -exec 'env -u GOGC -u GOMEMLIMIT' ${flags[@]+"${flags[@]}"} || status=$?
  cat "$work/events" >>"$report"
}

[ -z "${raced[*]-}" ] || run hack/races.sh "${gotestsum[@]}" "${raced[@]}" -race
[ -z "${plain[*]-}" ] || run "${gotestsum[@]}" "${plain[@]}"
[ "$status" -eq 0 ] || exit "$status"
[ -z "${CI-}" ] || go run ./hack/skips <"$report"
