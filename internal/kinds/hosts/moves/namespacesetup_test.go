package moves

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const withNamespaceObject = `
metadata: {name: stores}
spec:
  schema: {apiVersion: v1alpha1, kind: Store, group: example.org, spec: {size: string}}
  hosts: {names: [old, new], namespaces: Isolated, namespaceObjects: [{apiVersion: v1, kind: ConfigMap, metadata: {name: rules}}]}
  resources:
  - id: note
    target: host
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: note}}
`

func TestAMoveDoesNotBeginIfANamespacesObjectIsInTheWay(t *testing.T) {
	s := newScene(t)
	note := s.withBlueprint(withNamespaceObject, "", "note", v1alpha1.DataNone)
	s.next.add("Namespace", note.Namespace, "uid: namespace", "")
	s.next.add("ConfigMap", "configmaps", "uid: created", "") // the answer to the dry run of a create

	s.next.add("ConfigMap", "rules", "uid: foreign", "")
	for _, s.dryRun = range []bool{true, false} {
		if _, err := s.begin(t.Context()); err == nil || !strings.Contains(err.Error(), `ConfigMap "rules", but another object has that name`) {
			t.Fatalf("dryRun=%t: got %v, want a rejection that names the object", s.dryRun, err)
		}
	}

	s.next.answers.Delete("rules")
	s.dryRun = true
	result, err := s.begin(t.Context())
	must(t, err)
	if result.From != oldHost || result.To != newHost {
		t.Errorf("without the object, the result is %+v", result)
	}
}
