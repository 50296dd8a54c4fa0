package hosts

import (
	"fmt"
	"strings"
	"testing"
)

func withSetup(kind, labels, objects string) api {
	return api{kind: kind, hosts: fmt.Sprintf("{names: [eu], namespaces: Isolated, namespaceLabels: {%s}, namespaceObjects: [%s]}", labels, objects)}
}

func houseRules(data string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: rules}, data: {" + data + "}}"
}

func TestInstancesAndBlueprintsShareTheSetupOfANamespace(t *testing.T) {
	t.Parallel()
	const rewritten = ", {apiVersion: v1, kind: LimitRange, metadata: {name: sizes}, spec: {limits: [{type: Container, max: {cpu: 2000m}}]}}"
	flats := withSetup("Flat", "tier: one, dropped: stays", houseRules("noise: low, pets: none")+rewritten)
	flats.offer(t, consumer)
	consumer.run(t, "kubectl create namespace house")
	order := func(of api, name string) {
		t.Helper()
		_, err := consumer.try(t.Context(), of.instance(name, ""), "kubectl -n house apply -f -; kubectl -n house wait --timeout=2m --for=condition=Ready "+of.plural()+"/"+name)
		must(t, err)
	}
	order(flats, "flat-a")
	namespace := consumer.run(t, "kubectl -n house get flat flat-a -o jsonpath='{.status.composition.resources[0].namespace}'")
	const versions = "kubectl -n %[1]s get namespace/%[1]s configmap/rules limitrange/sizes configmap/flat-a -o jsonpath='{.items[*].metadata.resourceVersion}'"
	const values = "kubectl -n %[1]s get namespace/%[1]s configmap/rules -o jsonpath='{.items[0].metadata.labels.tier} {.items[0].metadata.labels.dropped} {.items[1].data}'"
	before := eu.run(t, versions, namespace)
	var labelled, rules, sizes, child int
	_, err := fmt.Sscan(before, &labelled, &rules, &sizes, &child)
	if must(t, err); max(labelled, rules, sizes) > child {
		t.Errorf("the child was not written last: %s", before)
	}

	lofts := withSetup("Loft", "tier: other, dropped: stays", houseRules("noise: any"))
	contains(t, provider.apply(t, lofts.blueprint()), `the label tier differs in the blueprint "flats"`, `the ConfigMap "rules" differs`)
	lofts.offer(t, consumer)
	order(flats, "flat-b")
	order(lofts, "loft")
	consumer.fails(t, flats.instance("rules", ""), "kubectl -n house apply -f -", "the provider reserves this name")
	if after := eu.run(t, versions, namespace); after != before {
		t.Errorf("further instances have changed the versions from %s to %s", before, after)
	}

	eu.run(t, "kubectl label namespace %[1]s tier-; kubectl -n %[1]s delete configmap rules", namespace)
	order(flats, "flat-c")
	contains(t, eu.run(t, values, namespace), `one stays {"noise":"low","pets":"none"}`)

	contains(t, provider.apply(t, withSetup("Flat", "tier: two", houseRules("noise: none")).blueprint()), "the label dropped stays", `the LimitRange "sizes" stays`)
	eu.await(t, `two stays {"noise":"none"}`, values, namespace)
	consumer.run(t, "kubectl -n house delete flats,lofts --all")
	eu.run(t, "kubectl -n %[1]s get limitrange/sizes; kubectl -n %[1]s delete configmap rules; kubectl -n %[1]s create configmap rules --from-literal=by=operator", namespace)

	output, err := consumer.try(t.Context(), flats.instance("flat-d", ""), "kubectl -n house apply -f -")
	must(t, err)
	contains(t, output, `needs the provider's ConfigMap "rules"`)
	eu.hasNoNote(t, "flat-d")
	contains(t, eu.run(t, values, namespace), `{"by":"operator"}`)
	consumer.run(t, "kubectl -n house delete flat flat-d")
}

func TestABadSetupOfNamespacesIsRejected(t *testing.T) {
	t.Parallel()
	const apply = "kubectl apply --dry-run=server -f -"
	malformed := withSetup("Hut", "krop.opendefense.cloud/isolated-consumer: other", houseRules("")+","+houseRules("")+","+houseRules(`a: "${schema.spec.region}"`)+
		", {kind: Secret}, {apiVersion: v1, kind: Namespace, metadata: {name: a, namespace: b}}")
	provider.fails(t, strings.Replace(malformed.blueprint(), "Isolated", "AsWritten", 1), apply, "need the value Isolated", "is reserved",
		"[1].metadata.name: Duplicate", "[2]: Forbidden", "[3]: Required", "expected a namespaced kind", "[4].metadata.namespace: Forbidden")
	invalid := withSetup("Hut", "pod-security.kubernetes.io/enforce: strict", "{apiVersion: v1, kind: ResourceQuota, metadata: {name: a}, spec: {hart: {}}}")
	provider.fails(t, invalid.blueprint(), apply, "spec.hosts.namespaceLabels", "strict", "spec.hosts.namespaceObjects[0]", "hart")
	provider.fails(t, withSetup("Hut", "", "{apiVersion: v1, kind: PodTemplate, metadata: {name: a}}").blueprint(), apply, "may not get, create, patch podtemplates")

	output, err := provider.try(t.Context(), withSetup("Hut", "", "").blueprint()+
		`  - {id: space, template: {apiVersion: v1, kind: Namespace, metadata: {name: "${schema.metadata.namespace}"}}}`, apply)
	must(t, err)
	contains(t, output, "only one instance in each namespace")
}
