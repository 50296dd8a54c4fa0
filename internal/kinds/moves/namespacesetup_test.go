package moves

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine/kro"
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
	var blueprint v1alpha1.ResourceGraphDefinition
	must(t, yaml.UnmarshalStrict([]byte(withNamespaceObject), &blueprint))
	program, errs := kro.Compile(&blueprint, s.key.Export, configMaps{}, kro.Limits{})
	must(t, errs.ToAggregate())
	must(t, yaml.Unmarshal([]byte("{apiVersion: example.org/v1alpha1, kind: Store, metadata: {namespace: team, name: a, uid: instance}, spec: {}}"), s.instance))
	note := program.Plan(s.instance, s.key.Cluster, nil, nil).Node("note").Children[0].Key
	row, _ := s.child("ConfigMap", note.Name, v1alpha1.DataNone, "")
	row.ID, row.Namespace = "note", note.Namespace
	s.Program, s.Composer = program, compose.New(s.Planes, nil)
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
	if must(t, err); result.From != oldHost || result.To != newHost {
		t.Errorf("without the object, the result is %+v", result)
	}
}
