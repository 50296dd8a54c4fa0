package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// faulty is a blueprint with room for a mistake.
const faulty = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: faulty}
spec:
  schema:
    group: authoring.example.org
    apiVersion: v1alpha1
    kind: Faulty
    spec: {count: integer, name: string, tags: "[]string", tree: {leaf: string}}
%s
  resources:
%s
  - id: fine
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: fine}}
`

// mistakes are refused when the blueprint is applied: where, and in which words. It takes the schema of blueprints or
// kcp's kinds to find them. Those that the compiler finds by itself are in pkg/engine/kro.
var mistakes = []struct {
	name             string
	schema, resource string
	field            string
	words            []string
}{
	{
		name:   "unknown scope",
		schema: `    scope: Global`,
		field:  "spec.schema.scope", words: []string{"Cluster", "Namespaced"},
	},
	{
		name:     "nominal type of a number",
		resource: `  - {id: a, template: {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: a}, spec: {leaseDurationSeconds: "${schema.spec.name}"}}}`,
		field:    "spec.resources[0].template.spec.leaseDurationSeconds", words: []string{"expected int", "found string"},
	},
	{
		name:     "structural type",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ServiceAccount, metadata: {name: a}, secrets: ["${schema.spec.tree}"]}}`,
		field:    "spec.resources[0].template.secrets[0]", words: []string{"leaf"},
	},
	{
		name:     "unknown kind",
		resource: `  - {id: a, template: {apiVersion: v1, kind: ConfigMop, metadata: {name: a}}}`,
		field:    "spec.resources[0].template.kind", words: []string{"ConfigMop", "consumer"},
	},
}

// TestAuthoringMistakesAreRefusedWhenTheyAreApplied has kubectl say what is wrong, and where.
func TestAuthoringMistakesAreRefusedWhenTheyAreApplied(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	if _, err := bed.Kubectl(provider.user).Apply(t.Context(), fmt.Sprintf(faulty, "", ""), "--dry-run=server"); err != nil {
		t.Fatalf("without a mistake it isn't accepted: %v", err)
	}
	for _, mistake := range mistakes {
		t.Run(mistake.name, func(t *testing.T) {
			_, err := bed.Kubectl(provider.user).Apply(t.Context(), fmt.Sprintf(faulty, mistake.schema, mistake.resource))
			var refused *testbed.CommandError
			if !errors.As(err, &refused) {
				t.Fatalf("the answer is %v, want a refusal", err)
			}
			for _, want := range append([]string{mistake.field + ":"}, mistake.words...) {
				if !strings.Contains(refused.Stderr, want) {
					t.Errorf("kubectl doesn't say %q:\n%s", want, refused.Stderr)
				}
			}
		})
	}
}

// everyKindOfMistake has one that each of krop's checks finds: the schema of blueprints, structure, kinds, literals,
// types, CEL, status, columns, claims, and the rights of krop's user in the workspace and on the host.
const everyKindOfMistake = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: everything}
spec:
  schema:
    group: authoring.example.org
    apiVersion: v1alpha1
    kind: Everything
    spec: {count: integer, wrong: "integer | default=many"}
    status: {blockedBy: "${fine.metadata.name}"}
    additionalPrinterColumns: [{name: Size, type: integer, jsonPath: .spec.size}]
  resources:
  - {id: fine, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: fine}}}
  - {id: kept, deletionPolicy: Keep, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: kept}}}
  - {id: not-camel, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: id}}}
  - {id: kind, template: {apiVersion: v1, kind: ConfigMop, metadata: {name: kind}}}
  - {id: field, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: field}, dta: {x: y}}}
  - {id: typed, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: typed}, data: {x: "${schema.spec.count}"}}}
  - {id: syntax, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: syntax}, data: {x: "${1 +}"}}}
  - {id: place, target: provider, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: place}}}
  - {id: claim, template: {apiVersion: apis.kcp.io/v1alpha2, kind: APIBinding, metadata: {name: claim}}}
  - {id: right, target: provider, template: {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: right, namespace: default}}}
  - {id: away, target: host, template: {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: away, namespace: default}}}
`

// TestMistakesOfEveryKindAreRefusedInOneAnswer has kubectl say everything at once, so that who repairs it is through.
func TestMistakesOfEveryKindAreRefusedInOneAnswer(t *testing.T) {
	t.Parallel()
	provider := theOffers(t)
	_, err := bed.Kubectl(provider.user).Apply(t.Context(), everyKindOfMistake)
	var refused *testbed.CommandError
	if !errors.As(err, &refused) {
		t.Fatalf("the answer is %v, want a refusal", err)
	}
	for _, want := range []string{
		"* spec.resources[1].deletionPolicy: Unsupported value",
		"* spec.schema.spec.wrong: ",
		"* spec.schema.status.blockedBy: ",
		"* spec.schema.additionalPrinterColumns[0].jsonPath: ",
		"* spec.resources[2].id: ",
		"* spec.resources[3].template.kind: ",
		"* spec.resources[4].template.dta: ",
		"* spec.resources[5].template.data.x: ",
		"* spec.resources[6].template.data.x: ",
		"* spec.resources[7].template.metadata.namespace: ",
		"* spec.resources[8]: ",
		"* spec.resources[9]: krop's user may not get, list, watch, create, update, patch, delete leases.coordination.k8s.io in the workspace ",
		"* spec.resources[10]: krop's user may not get, list, watch, create, update, patch, delete leases.coordination.k8s.io on the host, ",
	} {
		if !strings.Contains(refused.Stderr, want) {
			t.Errorf("kubectl doesn't say %q:\n%s", want, refused.Stderr)
		}
	}
}
