#!/usr/bin/env bash
# Unpacks packages of Debian and conda-forge into $KROP_CACHE, once, and prints their folder. It installs nothing.
# usage: fetch.sh [--where] SET
#   --where  only prints the folder
#   node     Kubernetes, etcd, CoreDNS and the container runtime
#   tests    Helm, and the programs in the images of test/node
#   clients  Argo CD and OpenTofu, in the versions that the manual was tested with
set -euo pipefail

name=${*: -1}
case $name in
  node)
    debs=(containerd containernetworking-plugins catatonit iptables libip4tc2 libip6tc2 libxtables12)
    condas=(kubernetes-{node,server,client}'=1.34' etcd runc coredns)
    ;;
  tests)
    debs=(busybox-static)
    condas=(kubernetes-helm valkey-server 'postgresql=17')
    ;;
  clients)
    debs=()
    condas=('argocd-cli=3.4.3' 'opentofu=1.11.5' 'terraform-provider-kubernetes=3.1.0')
    ;;
  *) echo 'usage: fetch.sh [--where] node|tests|clients' >&2 && exit 2 ;;
esac
key=$(git hash-object --stdin <<<"${debs[*]} ${condas[*]}")
kept=$(realpath -m "${KROP_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/krop}/packages-$name-${key:0:12}")

# iptables looks for its libraries and extensions where the package would be installed.
wrap_iptables() {
  local libraries program
  libraries=$(echo "$kept"/deb/usr/lib/*-linux-gnu)
  for program in ip{,6}tables{,-save,-restore}; do
    cat >"deb/usr/bin/$program" <<SCRIPT
#!/bin/sh
LD_LIBRARY_PATH='$libraries' XTABLES_LIBDIR='$libraries/xtables' exec xtables-legacy-multi $program "\$@"
SCRIPT
    chmod +x "deb/usr/bin/$program"
  done
}

fetch() {
  local program deb
  for program in apt-get micromamba; do
    command -v "$program" >/dev/null || { echo "node: it needs $program, to download its programs" && exit 1; }
  done
  echo "Downloading ${debs[*]} ${condas[*]} into $kept"
  rm -rf deb conda
  if ((${#debs[@]} > 0)); then
    apt-get download -qq "${debs[@]}" || { echo "node: try apt-get update first" && exit 1; }
    for deb in *.deb; do dpkg -x "$deb" deb; done
  fi
  [ "$name" != node ] || wrap_iptables
  CONDA_PKGS_DIRS=$kept/downloads micromamba create --yes --quiet --prefix "$kept/conda" --override-channels --channel conda-forge "${condas[@]}"
  rm -rf downloads ./*.deb
  touch complete
}

if [ "$1" != --where ]; then
  mkdir -p "$kept"
  cd "$kept"
  exec 9>lock
  flock 9
  [ -e complete ] || fetch >&2
fi
echo "$kept"
