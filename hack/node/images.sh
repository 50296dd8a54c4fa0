#!/usr/bin/env bash
# Packs the images of test/node into bin/node/NAME.tar, from bin/ and from packages of Debian and conda-forge. Beside them go Helm,
# Argo CD, OpenTofu, and the sources of the release that the tests upgrade from.
# usage: images.sh [NAME...]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=hack/node/common.sh
. hack/node/common.sh

release=7e92bdd9
out=$PWD/bin/node
packages=$(hack/node/fetch.sh tests)
conda=$packages/conda
clients=$(hack/node/fetch.sh clients)/conda
environment="\"Env\":[\"PATH=/bin:$conda/bin\"]"
mkdir -p "$out"
work=$(mktemp -d "$out/work.XXXXXX")
trap 'rm -rf "$work"' EXIT

# Each function below works on the folder $root, for the image $name.

add_libraries() {
  { ldd "$@" 2>/dev/null || true; } | awk '/^\t/ && $(NF-1) ~ /^\// {print $(NF-1)}' |
    xargs -r realpath -s | sort -u | xargs -r cp -Lu --parents -t "$root"
}

add_programs() {
  cp -L "$@" "$root/bin/"
  add_libraries "$@"
}

# conda-forge's programs have their folder compiled in, so they keep their paths.
add_from_conda() {
  cp -RL --parents -t "$root" "${@/#/$conda/}"
  add_libraries "${@/#/$conda/}"
}

add_shell() {
  local applet
  add_programs "$packages/deb/bin/busybox"
  for applet in sh cat date httpd mv rm sleep tail wget; do ln -s busybox "$root/bin/$applet"; done
}

# usage: finish [CONFIG-FIELDS [IMAGE]]
finish() { pack "$root" "$out/$name.tar" "{$environment${1:+,$1}}" "${2:-node.test/$name:1}"; }

# name_layout archives a result of make image. It gets a tag from its digest, and is otherwise unchanged.
name_layout() {
  local digest
  digest=$(digest_in "$(cat "$1/index.json")")
  sed "s|\"org.opencontainers.image.ref.name\"|\"io.containerd.image.name\": \"node.test/krop:sha-${digest:7:12}\", &|" "$1/index.json" >"$root/index.json"
  tar -cf "$out/$name.tar" -C "$root" index.json -C "$1" oci-layout blobs
}

pack_krop() { name_layout "$PWD/bin/image"; }

pack_release() {
  local sources
  sources=$(hack/older.sh "$release")
  if [ ! -d "$out/image-$release" ]; then
    go -C "$sources" run ./hack/image --platforms="linux/$(go env GOARCH)" --output="$root/image"
    mv "$root/image" "$out/image-$release"
  fi
  ln -sfn "$sources" "$out/release"
  name_layout "$out/image-$release"
}

pack_servers() {
  add_programs bin/{kcp,kcp-front-proxy,operators}
  finish
}

pack_client() {
  add_shell
  add_programs bin/{krop,kubectl}
  add_from_conda bin/{psql,valkey-cli}
  finish
}

pack_cnpg() {
  add_programs bin/cnpg
  mkdir "$root/operator"
  ln "$root/bin/cnpg" "$root/manager"
  ln "$root/bin/cnpg" "$root/operator/manager_$(go env GOARCH)"
  finish
}

# The operator copies itself into each Pod, runs as user 26 there, and reads the major version from the tag.
pack_postgres() {
  add_shell
  add_libraries bin/cnpg
  add_from_conda bin/{postgres,initdb,psql,pg_{ctl,controldata,isready,basebackup,rewind,dump,restore}} lib/{plpgsql,dict_snowball,libpqwalreceiver}.so share
  echo 'postgres:x:26:26::/var/lib/postgresql:/bin/sh' >"$root/etc/passwd"
  finish '"User":"26"' node.test/postgres:17
}

# The next images have the names in the examples, so that these run unchanged.
pack_valkey() {
  add_shell
  add_from_conda bin/valkey-server
  finish '"Entrypoint":["valkey-server"],"WorkingDir":"/tmp"' docker.io/valkey/valkey:8
}

pack_etcd() {
  add_programs bin/etcd-commands/*
  finish '' gcr.io/etcd-development/etcd:v3.6.18
}

pack_busybox() {
  add_shell
  ln -s busybox "$root/bin/gunzip"
  finish '' docker.io/library/busybox:1
}

pack_shop() {
  add_shell
  add_programs test/node/testdata/shop
  echo "${name#shop-}" >"$root/etc/version"
  finish '"Entrypoint":["shop"]' "example.org/shop:${name#shop-}"
}

pack_function() {
  go build -ldflags='-s -w' -o "$root/bin/function" ./examples/function
  add_libraries "$root/bin/function"
  finish '"Entrypoint":["function"]'
}

[ $# -gt 0 ] || set -- krop release servers client cnpg postgres valkey etcd busybox shop-1 shop-2 function
for name; do
  root=$work/$name
  mkdir -p "$root"/{bin,etc}
  mkdir -m 1777 "$root/tmp"
  "pack_${name%-*}"
  rm -rf "$root"
done
ln -sf -t "$out" "$conda"/bin/{helm,valkey-server} "$clients"/bin/{argocd,tofu}
ln -sfn "$clients/plugins" "$out/tofu-plugins"
