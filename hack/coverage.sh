#!/usr/bin/env bash
# Runs make test and make test-e2e, and writes what they cover of the product to bin/coverage.txt. krop's own processes count too.
# usage: coverage.sh [BEFORE]
#   BEFORE  an earlier profile: its blocks that are no longer covered are listed. A block that has moved is not compared.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/counters"
cp "${1:-/dev/null}" "$work/before" # it may be bin/coverage.txt

status=0
make --keep-going test test-e2e COVERAGE="$work/counters" || status=$?
go tool covdata textfmt -i "$work/counters" -o bin/coverage.txt
make build # without counters

awk '
  /^mode:/ {next}
  FILENAME == ARGV[1] {before[$1] += $3; next}
  {statements += $2}
  $3 > 0 {covered += $2}
  $3 == 0 && before[$1] > 0 {print "no longer covered:", $1}
  END {printf "%d of %d statements are covered (%.1f%%)\n", covered, statements, 100 * covered / statements}' "$work/before" bin/coverage.txt
exit "$status"
