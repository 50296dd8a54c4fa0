package moves

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

const storeBlueprint = `
metadata: {name: stores}
spec:
  schema: {apiVersion: v1alpha1, kind: Store, group: example.org, spec: {size: string}}
  hosts: {names: [old, new]}
  resources:
  - id: volume
    target: host
    holdsData: true
    includeWhen: ["${schema.spec.size != ''}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: volume, namespace: default}, data: {size: "${schema.spec.size}"}}
`

type configMaps struct{}

func (configMaps) Resolve(_ v1alpha1.Target, kind schema.GroupVersionKind) (kro.Kind, error) {
	text, texts := *spec.StringProperty(), *spec.MapProperty(spec.StringProperty())
	metadata := new(spec.Schema).Typed("object", "").WithProperties(map[string]spec.Schema{"name": text, "namespace": text})
	object := new(spec.Schema).Typed("object", "").WithProperties(map[string]spec.Schema{"apiVersion": text, "kind": text, "metadata": *metadata, "data": texts})
	return kro.Kind{GVR: kind.GroupVersion().WithResource("configmaps"), Namespaced: true, Schema: object}, nil
}

// withBlueprint lets a move reach its dry run. It returns the child that a resource has on the old host, if it has one.
func (s *scene) withBlueprint(text, size string, resource v1alpha1.NodeID, data v1alpha1.DataMark) (child v1alpha1.ObjectKey) {
	var blueprint v1alpha1.ResourceGraphDefinition
	must(s.T, yaml.UnmarshalStrict([]byte(text), &blueprint))
	program, errs := kro.Compile(&blueprint, s.key.Export, configMaps{}, kro.Limits{})
	must(s.T, errs.ToAggregate())
	const instance = "{apiVersion: example.org/v1alpha1, kind: Store, metadata: {namespace: team, name: a, uid: instance}, spec: {size: %q}}"
	must(s.T, yaml.Unmarshal(fmt.Appendf(nil, instance, size), s.instance))
	for _, planned := range program.Plan(s.instance, s.key.Cluster, nil, nil).Node(resource).Children {
		child = planned.Key
		row, _ := s.child("ConfigMap", child.Name, data, "")
		row.ID, row.Namespace = string(resource), child.Namespace
	}
	s.Program, s.Composer = program, compose.New(s.Planes, nil)
	return child
}

// No pass has held the instance, since its old host has no newer child.
func TestARestoredInstanceDoesNotMoveOntoItsNewerData(t *testing.T) {
	s := newScene(t)
	volume := s.withBlueprint(storeBlueprint, "1", "volume", v1alpha1.DataHeld).Name
	s.stored.Counter, s.dryRun = 2, true
	restore := func(counter string) {
		s.next.add("ConfigMap", volume, restored+", annotations: {"+v1alpha1.AnnotationCounter+": "+counter+"}", `data: {size: "3"}`)
	}
	restore("instance/2/1")
	_, err := s.begin(t.Context())
	must(t, err)
	restore("instance/3/1")
	s.rejects("were written for a later state")
}

// Without a child there, its next pass would place it on one of the blueprint's Hosts.
func TestAnInstanceWithoutChildrenDoesNotTurnBackToTheAdministratorsHost(t *testing.T) {
	s := newScene(t)
	s.withBlueprint(storeBlueprint, "", "volume", v1alpha1.DataHeld)
	s.stored.Move, s.request.Back, s.to, s.dryRun = &v1alpha1.Move{}, true, "", true
	s.rejects("no child that would keep it")
}
