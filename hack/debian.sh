#!/usr/bin/env bash
# Installs a program that tests need from Debian's packages, if it is missing and that is possible without asking.
# usage: debian.sh PROGRAM PACKAGE...
set -euo pipefail
program=${1:?usage: debian.sh PROGRAM PACKAGE...}
shift
if command -v "$program" >/dev/null; then
  exit
fi
if [[ $EUID -eq 0 ]] && command -v apt-get >/dev/null; then
  echo "installing $program" >&2
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
  exit
fi
echo "The tests need $program on the PATH. On Debian: sudo apt-get install $*" >&2
exit 1
