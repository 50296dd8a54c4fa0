#!/usr/bin/env bash
# Runs tests, and retries none. If CI is set, no result comes from Go's test cache, and a skipped test fails the run, unless
# hack/skips lists it.
# usage: [REPORT=FILE] [COVERAGE=FOLDER] [SAVE_CPU=1] test.sh PACKAGES [FLAG...]
#   REPORT    keeps the events of go test -json, and prints the processor time of servers, commands, suites, compiler and linker
#   COVERAGE  takes the counters of the tests, and of the programs that they start
#   SAVE_CPU  gives both more memory and coarser timers
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

read -ra packages <<<"${1:?no package is selected}"
flags=("${@:2}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
report=${REPORT:-$work/report}
export KROP_TEST_SERVERS=$work/servers
: >"$report"
: >"$KROP_TEST_SERVERS"

export KUBERC=$PWD/test/kuberc.yaml
# The runtime of each busy Go program wakes a thread as often as every 20 microseconds, and a dozen programs share the cores.
# So Linux may delay the timers of this script and its children by a millisecond.
if [ -n "${SAVE_CPU-}" ]; then
  { echo 1000000 >/proc/self/timerslack_ns; } 2>/dev/null || true
fi

# tool.sh tunes the garbage collector, which tests must not inherit. The flag -exec would turn off the test cache.
toolexec='env GOGC=400 GOMEMLIMIT=6GiB'
[ -z "${REPORT-}${CI-}" ] || toolexec+=" '$PWD/hack/timed.sh'"
go_test=(env -u GOGC -u GOMEMLIMIT ${SAVE_CPU:+GOGC=400} go test -json -toolexec "$toolexec")
[ -z "${COVERAGE-}" ] || flags+=(-exec "env 'GOCOVERDIR=$COVERAGE'" -args "-test.gocoverdir=$COVERAGE")

go list -deps -test -f '{{if and .Module .Module.Main}}{{.ImportPath}},{{join .Imports ","}}{{end}}' "${packages[@]}" >"$work/imports"
[ -s "$work/imports" ] || { echo "no package matches ${packages[*]}" >&2 && exit 1; }
if grep -q /krop/test/browser "$work/imports"; then hack/chromium.sh; fi

# Go's cache knows the files and variables that a test has read, but nothing of other programs. A test may start some if any of krop's
# packages in it can. go list prints a package after its imports, and calls the test of x "x.test".
awk -F , '
  BEGIN {starts["os/exec"]; starts["golang.org/x/tools/go/packages"]}
  {for (i = 2; i <= NF; i++) if ($i in starts) {starts[$1]; print $1; break}}' "$work/imports" >"$work/starts-programs"
cached=() fresh=()
for package in $(go list -find "${packages[@]}"); do
  if [ -n "${CI-}" ] || grep -qxF "$package.test" "$work/starts-programs"; then fresh+=("$package"); else cached+=("$package"); fi
done

status=0
run() {
  : >"$work/events"
  # This format names a failed test at once, so also in a run that is ended before its summary.
  hack/tool.sh gotestsum --format pkgname-and-test-fails --format-icons text --jsonfile "$work/events" --raw-command --ignore-non-json-output-lines -- \
    "${go_test[@]}" "$@" ${flags[@]+"${flags[@]}"} || status=$?
  cat "$work/events" >>"$report"
}
[ -z "${cached[*]-}" ] || run "${cached[@]}"
# A -count of the caller's comes later, and so decides.
[ -z "${fresh[*]-}" ] || GOFLAGS="-count=1 $(go env GOFLAGS)" run "${fresh[@]}"

[ -z "${REPORT-}${CI-}" ] || awk -F '\t' -v root="$PWD/" '
  index($1, root) == 1 {$1 = substr($1, length(root) + 1)}
  {key = sprintf("%-30s %-30s", $1, $2); starts[key]++; seconds[key] += $3 + $4}
  END {for (key in starts) printf "%s starts: %4d  CPU seconds: %4.0f\n", key, starts[key], seconds[key]}' "$KROP_TEST_SERVERS" | sort
if [ -n "${REPORT-}${CI-}" ]; then
  times >"$work/times"
  awk -F '[ms]' -v wall="$SECONDS" 'NR == 2 {printf "all processes: %.0f CPU seconds in %d seconds\n", 60 * ($1 + $3) + $2 + $4, wall}' "$work/times"
fi
[ "$status" -eq 0 ] || exit "$status"
[ -z "${CI-}" ] || go run ./hack/skips <"$report"
