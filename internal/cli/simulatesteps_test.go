package cli_test

import (
	"strings"
	"testing"
)

func TestACaseChecksALastStep(t *testing.T) {
	inStoreFolder(t)
	saveFile(t, "blueprint.yaml", strings.Replace(storeBlueprint, "  - id: team\n", `  - id: last
    target: host
    beforeDeletion: {}
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: last}, data: {phase: "${disks[0].status.phase}"}}
  - id: team
`, 1))
	for text, want := range map[string]string{
		"statuses: {disks: {phase: Bound}}\nexpect: {children: {last: {data: {phase: Bound}}}, status: {state: ACTIVE}}": onePassed,
		"statuses: {disks: {phase: Lost}}\nexpect: {children: {last: {data: {phase: Lost}}}}":                            onePassed,
		"statuses: {disks: {phase: Bound}}\nexpect: {children: {last: {data: {phase: Lost}}}}":                           oneFailed,
	} {
		saveFile(t, storeCaseFile, storeCase+text)
		wantPrinted(t, "test .", want)
	}
}

func TestADefaultInstanceMustBeValidWithAnEmptySpec(t *testing.T) {
	t.Chdir(t.TempDir())
	saveFile(t, "blueprint.yaml", `apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: baselines}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Baseline, scope: Cluster, spec: {size: integer | required=true}}
  defaultInstance: {name: default}
  resources: [{id: apps, template: {apiVersion: v1, kind: Namespace, metadata: {name: apps}}}]
`)
	wantPrinted(t, "validate -f blueprint.yaml", "spec.defaultInstance", "spec.size: Required")
}
