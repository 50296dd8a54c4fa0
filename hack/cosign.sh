#!/usr/bin/env bash
# Prints the path of the cosign that tests sign with. If that version is not on the PATH, micromamba installs conda-forge's build
# into ${KROP_CACHE:-${XDG_CACHE_HOME:-~/.cache}/krop}. Compiling it would take as long as compiling kcp.
set -euo pipefail

version=3.0.4
kept=${KROP_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/krop}/cosign-$version

for program in "$kept/bin/cosign" cosign; do
  if [[ $("$program" version --json 2>/dev/null) == *\"gitVersion\":\ \"v${version}[\"+-]* ]]; then
    command -v "$program"
    exit
  fi
done
if ! command -v micromamba >/dev/null; then
  echo "The tests of signatures need cosign $version on the PATH, or micromamba to install it." >&2
  exit 1
fi
micromamba create --yes --quiet --prefix "$kept" --override-channels --channel conda-forge "cosign=$version" >&2
echo "$kept/bin/cosign"
