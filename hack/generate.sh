#!/usr/bin/env bash
# Generates what follows from the types in pkg/apis: deep copies, the manifest of the blueprint kind, and its schema for editors. Also the
# kinds that krop validate knows, from Kubernetes' OpenAPI documents, and the definitions of the agent's kinds.
# usage: generate.sh [--verify]
#   --verify  changes nothing, and fails if the files differ from what would be generated
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

types=pkg/apis/krop/v1alpha1
crds=manifests/crd
kinds=internal/manifest/builtin/kubernetes.json.gz
agent_types=pkg/apis/agent/v1alpha1
agent_crds=charts/krop-agent/crds
schema=schemas/blueprint.json

generate() {
  hack/tool.sh controller-gen object crd "paths=./$types" \
    "output:object:dir=$1" "output:crd:dir=$2"
  hack/tool.sh controller-gen crd "paths=./$agent_types" "output:crd:dir=$4"
  (cd hack/kube && GOWORK=off go mod download k8s.io/kubernetes)
  go run ./hack/kinds "$(cd hack/kube && GOWORK=off go list -m -f '{{.Dir}}' k8s.io/kubernetes)/api/openapi-spec/v3" "$3"
}

if [ "${1-}" != --verify ]; then
  generate "$types" "$crds" "$kinds" "$agent_crds"
  go run ./hack/schema >"$schema.new"
  mv "$schema.new" "$schema"
  exit
fi

fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT
generate "$fresh/types" "$fresh/crds" "$fresh/kinds.gz" "$fresh/agent"
go run ./hack/schema >"$fresh/schema"
if ! diff -u "$types/zz_generated.deepcopy.go" "$fresh/types/zz_generated.deepcopy.go" || ! diff -ru "$crds" "$fresh/crds" ||
  ! diff -ru "$agent_crds" "$fresh/agent" || ! diff -u "$schema" "$fresh/schema" || ! cmp <(gzip -dc "$kinds") <(gzip -dc "$fresh/kinds.gz"); then
  echo 'generated files are out of date: make update-generated' >&2
  exit 1
fi
