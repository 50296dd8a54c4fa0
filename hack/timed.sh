#!/usr/bin/env bash
# Runs one of Go's build tools, and adds its user and system time to the report of hack/test.sh.
# usage: KROP_TEST_SERVERS=FILE timed.sh TOOL [ARGUMENT...]
set -uo pipefail

[ "${2-}" != -V=full ] || exec "$@" # Go only asks for the version
TIMEFORMAT=$'(build)\t'${1##*/}$'\t%U\t%S'
{ time "$@" 2>&3; } 3>&2 2>>"$KROP_TEST_SERVERS"
