package connections

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func TestAPausedBlueprintMovesToTheNewSlice(t *testing.T) {
	const dozing testbed.User = "dozing"
	offerAsEarlier(t, dozing)
	create(t, dozing, "Note", "kept", "")
	kubectl(t, dozing, "annotate", "rgd/notes", v1alpha1.AnnotationPaused+"=true")
	kubectl(t, dozing, "get", legacySlices, "notes.example.org")
	offered := reading(t, dozing, "apiexport/notes.example.org", "-o=jsonpath={.spec.resources[*].schema} {.spec.permissionClaims}")
	before := offered()

	krop(t, dozing, "prepare")
	await(t, "NotFound", reading(t, dozing, legacySlices, "notes.example.org"))
	kubectl(t, dozing, "delete", "crd/"+legacySlices, "--timeout="+patience.String())
	await(t, "note.example.org/kept", reading(t, dozing, "notes", "-o=name"))
	contains(t, offered(), before)
}
