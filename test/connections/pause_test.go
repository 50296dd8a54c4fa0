package connections

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAPausedBlueprintMovesToTheNewSlice(t *testing.T) {
	const dozing testbed.User = "dozing"
	must(t, bed.AddUser(t.Context(), dozing))
	kubectl(t, dozing, "apply", "-f", "../../manifests/krop/10-endpointslice-crd.yaml", "-f", "../../manifests/krop/kcp-v0.32",
		"-f", "../../pkg/kcp/testdata/earlier-rights.yaml", "-f", "../../manifests/provider/40-child-kinds.yaml", "-f", "../../manifests/provider/50-apibinding.yaml")
	await(t, "Ready", reading(t, dozing, "cachedresource", "krop-endpoints", "-o", "jsonpath={.status.phase}"))
	kubectl(t, dozing, "wait", "apibinding/"+kcp.HomeExport, "--for=condition=Ready", "--timeout="+patience.String())
	must(t, offer(t.Context(), dozing, dozing, "notes"))
	create(t, dozing, "Note", "kept", "")
	kubectl(t, dozing, "annotate", "rgd/notes", v1alpha1.AnnotationPaused+"=true")
	kubectl(t, dozing, "get", legacySlices, "notes.example.org")
	offered := reading(t, dozing, "apiexport/notes.example.org", "-o=jsonpath={.spec.resources[*].schema} {.spec.permissionClaims}")
	before := offered()

	krop(t, dozing, "prepare")
	await(t, "CachedResourceEndpointSlice", reading(t, dozing, "apiexport/notes.example.org", "-o=jsonpath={.spec.resources[*].storage}"))
	await(t, "NotFound", reading(t, dozing, legacySlices, "notes.example.org"))
	kubectl(t, dozing, "delete", "cachedresource/krop-endpoints", "crd/"+legacySlices, "--timeout="+patience.String())
	await(t, "note.example.org/kept", reading(t, dozing, "notes", "-o=name"))
	contains(t, offered(), before)
}
