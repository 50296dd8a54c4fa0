package blueprint_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// resourcesWith is spec.resources. Each resource has some fields, and a ConfigMap that is named after its place.
func resourcesWith(fields ...string) string {
	var resources []string
	for i, each := range fields {
		resources = append(resources, fmt.Sprintf(`{%s, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: n%d}}}`, each, i))
	}
	return "\n  resources: [" + strings.Join(resources, ", ") + "]\n"
}

func TestARenameWithoutPreviousIDGivesAWarning(t *testing.T) {
	named := func(id string) string {
		return resourcesWith("id: "+id+"Near", "target: host, id: "+id+"Plain", "target: host, holdsData: true, deletionPolicy: Retain, id: "+id+"Kept")
	}
	s := start(t)
	s.create(t, widgets+named("old"))
	warned, err := s.edit(t, false, sized, widgets+named("new"))
	said := strings.Join(warned, "\n")
	if err != nil || !strings.Contains(said, `"newPlain", set previousId: oldPlain`) || !strings.Contains(said, `"newKept", set previousId: oldKept`) {
		t.Errorf("%v, with the warnings: %s", err, said)
	}
	if strings.Contains(said, "Near") {
		t.Errorf("a child in the consumer's workspace keeps its name anyway: %s", said)
	}
}

func TestARenameThatWouldLoseOrSwapChildrenIsRejected(t *testing.T) {
	s := start(t)
	s.create(t, widgets+resourcesWith("target: provider, id: first"))
	s.mustEdit(t, sized, widgets+resourcesWith("target: provider, id: second, previousId: first"))
	for want, resources := range map[string]string{
		"no revision has this id": resourcesWith("target: provider, id: third, previousId: typo"),
		"has or had this id":      resourcesWith("target: provider, id: second", "target: provider, id: first"),
	} {
		if _, err := s.edit(t, false, sized, widgets+resources); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want 422 with %q", err, want)
		}
	}
}

// Another hash would give each stored blueprint a new revision in an upgrade.
func TestASpecHasTheHashOfReleasesWithoutPreviousID(t *testing.T) {
	const template = `template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: "${schema.metadata.name}-%s"}, data: {text: ""}}`
	created := start(t).create(t, fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: attics}
spec:
  schema: {group: authoring.example.org, apiVersion: v1alpha1, kind: Attic, spec: {text: string}}
  resources:
  - {id: oldNear, `+template+`}
  - {id: oldPlain, target: host, `+template+`}
  - {id: oldKept, target: host, holdsData: true, deletionPolicy: Retain, `+template+`}
`, "near", "plain", "kept"))
	if got := created.Status.ObservedSpecHash; got != "b7e062733d5f45bc" {
		t.Errorf("the hash is %s", got)
	}
}
