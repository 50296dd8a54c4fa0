#!/usr/bin/env bash
# Runs the tests of several packages from one queue, each with its own selection. A failure stops no other package. At the end, it lists
# each package with its result and duration.
# usage: [REPORT=FILE] [LONG_NODE_TESTS=PATTERN] long.sh JOBS "PACKAGE=PATTERN..." [FLAG...]
#   JOBS             how many packages run at once
#   REPORT           keeps the events of go test -json, without those of the node
#   LONG_NODE_TESTS  selects tests of make test-node. They run last and alone, if this machine can run the node
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

read -ra parts <<<"${2:?no package is selected}"
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT

# usage: run_part [FLAG...] PACKAGE=PATTERN
run_part() {
  local part=${!#} result=ok
  local package=${part%%=*}
  REPORT="$results/$$.json" hack/test.sh "$package" "${@:1:$#-1}" -run "${part#*=}" >"$results/$$.log" 2>&1 || result=FAIL
  cat "$results/$$.log"
  printf '%-4s %5ds  %s\n' "$result" "$SECONDS" "$package" >>"$results/summary"
}
export -f run_part
export results

run_on_node() {
  local result=ok obstacle
  SECONDS=0
  if obstacle=$(hack/node.sh check 2>&1); then
    make test-node ONLY="$LONG_NODE_TESTS" || result=FAIL
  else
    result=skip
  fi
  printf '%-4s %5ds  %s\n' "$result" "$SECONDS" "test/node${obstacle:+ ($obstacle)}" >>"$results/summary"
}

printf '%s\0' "${parts[@]}" | xargs -0 -n 1 -P "$1" bash -c 'run_part "$@"' - "${@:3}"
if [ -n "${LONG_NODE_TESTS-}" ]; then
  parts+=(test/node)
  run_on_node
fi
echo
cat "$results/summary"
[ -z "${REPORT-}" ] || cat "$results"/*.json >"$REPORT"
[ "$(grep -cE '^(ok|skip)' "$results/summary")" = "${#parts[@]}" ]
