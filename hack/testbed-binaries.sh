#!/usr/bin/env bash
# Puts the binaries that the test bed runs into a folder. They are compiled once per content of their module files and
# kept outside the checkout, in ${KROP_CACHE:-${XDG_CACHE_HOME:-~/.cache}/krop}, so that a fresh clone need not compile
# them again.
# usage: testbed-binaries.sh BIN COMPONENT...
#   kcp             kcp, kcp-front-proxy, virtual-workspaces and kubectl
#   kcp-alone       only kcp and kubectl
#   kube            kube-apiserver, kube-controller-manager, kube-scheduler, and kwok with its stages
#   kube-apiserver  only that
#   functions       function-go-templating and function-patch-and-transform, with their modules
#   registry        an OCI registry
#   operators       cert-manager's controllers, a stand-in for CloudNativePG and a Crossplane provider, with their CRDs
#   cnpg            CloudNativePG's operator and its manifest, for the tests on a real node
#   etcd            etcd, etcdctl and etcdutl, for the tests on a real node
#   kro             kro's controller and its CRDs, for the benchmarks
# With KROP_KCP_BINARIES, which names a folder with kcp's servers, the first two only provide kubectl.
set -euo pipefail
hack=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export GOWORK=off # the components have their own versions of libraries
# The binaries are kept for all checkouts, so they get none of the caller's flags.
GOFLAGS=$(grep -v '^#' "$hack/goflags")
export GOFLAGS

cache=${KROP_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/krop}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd)

# key prints a hash of all that decides what the binaries of a module are: its files, its build
# script, and the compiler with its target.
key() {
  (
    cd "$hack/$1"
    {
      find . -type f -not -path './.build/*' | LC_ALL=C sort | while read -r file; do
        echo "$file"
        git hash-object --no-filters "$file"
      done
      go env GOVERSION GOOS GOARCH GOAMD64 GOARM64 CGO_ENABLED
    } | git hash-object --stdin
  )
}

# lock waits for other checkouts that build: the first one builds for all. Without flock, each builds.
lock() {
  if command -v flock >/dev/null; then
    exec 9>"$cache/lock"
    flock 9
  fi
}

# provide links the binaries of a component into the folder, and builds them first if they aren't kept yet.
# A component's name begins with the folder of its module.
provide() {
  local component=$1 what=$2 kept
  kept=$cache/$component-$(key "${component%-*}")
  if [ ! -d "$kept" ]; then
    lock
  fi
  if [ ! -d "$kept" ]; then
    build "$component" "$what" "$kept"
  fi
  ln -sf "$kept"/* "$bin/"
}

# build compiles into a folder of its own and renames it when all is done: whoever finds the kept folder
# finds it whole, and a build that was interrupted leaves nothing that looks done.
build() {
  local component=$1 module=${1%-*} what=$2 kept=$3 began=$SECONDS
  out=$(mktemp -d "$kept.XXXXXX")
  trap 'rm -rf "$out"' EXIT
  cat >&2 <<MESSAGE
Building $what
  They are compiled from Go modules, since krop's test bed downloads nothing else. On 2 cores with an empty
  build cache that takes minutes, once: the result is kept in $kept
MESSAGE
  "$hack/progress.sh" "Compiling $component" "$hack/$module/build.sh" "$cache/source-$module-${kept##*-}" "$out" "$component"
  chmod 755 "$out"
  [ -d "$kept" ] || mv "$out" "$kept" # it is there when somebody else was faster
  echo "Built in $((SECONDS - began)) s." >&2
}

bin=${1:?usage: testbed-binaries.sh BIN COMPONENT...}
shift
mkdir -p "$bin"
for component; do
  if [[ ${KROP_KCP_BINARIES-} && $component == kcp* ]]; then
    component=kubectl
  fi
  case $component in
    kubectl) provide kcp-kubectl kubectl. ;;
    kcp | kcp-alone) provide kcp 'kcp v0.32.3 and kubectl.' ;;
    kube | kube-apiserver) provide kube 'kube-apiserver v1.36.8.' ;;
    functions) provide functions 'function-go-templating v0.13.3 and function-patch-and-transform v0.11.3, with Go 1.27.' ;;
    registry) provide registry 'the OCI registry of CNCF distribution v3.1.1.' ;;
    operators) provide operators "cert-manager's controllers v1.20.0 and a provider on crossplane-runtime v2.4.3, with the CRDs of CloudNativePG v1.30.2." ;;
    cnpg) provide cnpg "CloudNativePG's operator v1.30.2." ;;
    etcd) provide etcd 'etcd, etcdctl and etcdutl v3.6.18.' ;;
    kro) provide kro "kro's controller v0.9.4." ;;
    *) echo "there is no component $component" >&2; exit 1 ;;
  esac
  case $component in
    kcp) provide kcp-proxies 'kcp-front-proxy and virtual-workspaces v0.32.3.' ;;
    kube) provide kube-workloads 'kube-controller-manager and kube-scheduler v1.36.8, and kwok v0.8.0.' ;;
  esac
done
