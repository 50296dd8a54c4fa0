package upgrade

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

var leakingKinds = []string{"Placement", "Selection", "Lookup", "Adoption", "Taking"}

func unsafeOrder(kind, name string) string {
	spec := "{note: a}"
	if kind == "Taking" {
		spec = "{writeConnectionSecretToRef: {namespace: shared, name: " + name + "}}"
	}
	return fmt.Sprintf(`printf -- '---\n{apiVersion: unsafe.example.org/v1, kind: %s, metadata: {name: %s, namespace: team}, spec: %s}' | kubectl apply -f -`, kind, name, spec)
}

// TestLongUnsafeBlueprintsKeepTheirChildren follows the upgrade notes. The administrator opens no namespace until the end.
func TestLongUnsafeBlueprintsKeepTheirChildren(t *testing.T) {
	t.Parallel()
	older := replaceable(t, latest)
	bed := fixture.Start(t, testbed.Options{Checkout: older, Workloads: true, ManagedResources: true})
	s := shell{t: t, bed: bed}.withServices(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "census"}}`)
	kinds := append([]string{"Seed", "Borrower", "Reader"}, leakingKinds...)
	s.run(testbed.Host, `for name in shared team settings; do kubectl create namespace $name; done
		kubectl -n shared create configmap proxy; kubectl -n settings create configmap zone --from-literal=zone=north`)
	s.run(testbed.Provider, `kubectl apply -f testdata/unsafe.yaml; kubectl wait --for=condition=Ready rgd --all --timeout=120s
		sed "s/ADDRESS/$FUNCTION/" testdata/services.yaml | kubectl apply -f -; kubectl wait --for=condition=Ready --timeout=60s function/counter`)
	const census = `printf -- '---\n{apiVersion: krop.opendefense.cloud/v1alpha1, kind: Operation, metadata: {name: NAME}, spec: {schedule: "0 3 1 1 *",
		writes: [{target: host, apiVersion: v1, kind: ConfigMap, namespace: shared}], steps: [{name: count, function: counter}]}}' | kubectl apply -f -`
	s.run(testbed.Provider, strings.Replace(census, "NAME", "census", 1))
	s.run(testbed.Consumer, "kubectl create namespace team")
	for _, kind := range kinds {
		s.run(testbed.Consumer, "krop bind --timeout=90s root:provider:"+strings.ToLower(kind)+"s.unsafe.example.org")
		s.await(testbed.Consumer, unsafeOrder(kind, "shop"), "")
	}
	instances := "kubectl -n team %s " + strings.ToLower(strings.Join(kinds, ",")) + " %s"
	allReady := fmt.Sprintf(instances, "wait", "--all --for=condition=Ready --timeout=120s")
	identities := fmt.Sprintf(instances, "get", "-o jsonpath='{range .items[*]}{.metadata.uid} {.status.composition.resources[*].uid}{end}'")
	s.run(testbed.Consumer, allReady)
	before := s.run(testbed.Consumer, identities)

	replace(t, older, checkout)                                 // the earlier krop keeps running
	checked, _ := bed.RunKrop(t.Context(), "check", "--wait=0") // it fails for the open addresses of that release
	report := checked.Stdout
	for _, kind := range leakingKinds {
		if !regexp.MustCompile(`blueprint "` + strings.ToLower(kind) + `s" of provider \S+ takes no new instances`).MatchString(report) {
			t.Errorf("the check does not name %s:\n%s", kind, report)
		}
	}
	commands := regexp.MustCompile(`(?m)run on the host: (kubectl annotate --overwrite namespace .*)$`).FindAllStringSubmatch(report, -1)
	if len(commands) != 2 || !strings.Contains(report, "Operation census") || !strings.Contains(report, "kubectl annotate configmaps/proxy -n shared") {
		t.Fatalf("want commands for the namespaces shared and team, and for the borrowed child:\n%s", report)
	}

	kubectl(t, bed, testbed.Host, "apply", "-f", filepath.Join(checkout, manifests.HostFolder))
	restart(t, bed)
	setUpWorkspaces(t, bed, checkout)
	s.await(testbed.Consumer, "kubectl -n team get reader/shop -o jsonpath={.status.composition.hostExemptions.namespaces}", "settings")
	s.run(testbed.Host, `kubectl -n settings patch configmap zone --patch='{"data": {"zone": "south"}}'`)
	s.await(testbed.Consumer, "kubectl -n team get configmap shop-zone -o yaml", "south")
	s.run(testbed.Consumer, `kubectl -n team patch placement/shop selection/shop --type=merge --patch='{"spec": {"note": "edited"}}'`)
	s.run(testbed.Provider, `kubectl patch rgd/selections --type=merge --patch='{"spec": {"schema": {"description": "An urgent repair."}}}'
		krop rollout status rgd/selections; krop run operation/census`)
	s.run(testbed.Consumer, allReady)
	if after := s.run(testbed.Consumer, identities); after != before {
		t.Errorf("the UIDs were\n%s\nand are\n%s", before, after)
	}

	s.wantRejection(testbed.Provider, strings.Replace(census, "NAME", "second", 1), "is not open to the provider root:provider")
	s.wantRejection(testbed.Consumer, unsafeOrder("Reader", "blog"), `the namespace "settings" of the shared host is not open`)
	for _, command := range commands {
		s.run(testbed.Host, command[1])
	}
	s.run(testbed.Provider, strings.Replace(census, "NAME", "second", 1))
	for _, kind := range leakingKinds {
		s.wantRejection(testbed.Consumer, unsafeOrder(kind, "blog"), "takes no new instances")
	}
	s.run(testbed.Consumer, allReady)
}
