package builtin_test

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

func TestWorkspaceIsKnownAndWarnsOfItsCreatorsRights(t *testing.T) {
	var blueprint v1alpha1.ResourceGraphDefinition
	if err := yaml.UnmarshalStrict([]byte(`
metadata: {name: teams}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Team, status: {url: "${team.spec.URL}"}}
  resources:
  - id: team
    holdsData: true
    readyWhen: ['${team.status.phase == "Ready"}']
    template: {apiVersion: tenancy.kcp.io/v1alpha1, kind: Workspace, metadata: {name: "${schema.metadata.name}"}}
  - id: other
    externalRef: {apiVersion: tenancy.kcp.io/v1alpha1, kind: Workspace, metadata: {name: other}}
`), &blueprint); err != nil {
		t.Fatal(err)
	}
	set, err := builtin.New()
	if err != nil {
		t.Fatal(err)
	}
	program, errs := kro.Compile(&blueprint, v1alpha1.ExportKey{}, set, kro.Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	if got := program.Warnings; len(got) != 1 || got[0].Field != "spec.resources[0].template.kind" || !strings.Contains(got[0].Message, "administrator") {
		t.Errorf("got %v, want a warning for the child alone", got)
	}
}
