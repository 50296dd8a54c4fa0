package hosts

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const byRegion = `{names: [eu, us], select: "${schema.spec.region}"}`

func TestTheGuideGivesADatabaseInItsRegion(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"regions/blueprint.yaml", "regions/orders.yaml"} {
		script, err := commandsOfTheGuide(text)
		must(t, err)
		_, err = provider.try(t.Context(), "", strings.ReplaceAll(script, "kubectl wait", "kubectl wait --timeout=2m"))
		must(t, err)
	}
	password := eu.run(t, "kubectl get secrets -A --field-selector metadata.name=orders-credentials -o jsonpath='{.items[0].data.POSTGRES_PASSWORD}'")
	if got := consumer.run(t, "kubectl get secret orders-connection -o jsonpath={.data.password}"); got != password || got == "" {
		t.Errorf("the consumer has the password %q, and the host %q", got, password)
	}

	consumer.run(t, `kubectl annotate postgresdatabase/orders krop.opendefense.cloud/data-policy=Orphan; kubectl delete postgresdatabase/orders
kubectl apply -f examples/regions/orders.yaml; kubectl wait --timeout=2m --for=condition=Ready postgresdatabase/orders`)
	if got := consumer.run(t, "kubectl get secret orders-connection -o jsonpath={.data.password}"); got != password {
		t.Errorf("the kept database has got the password %q instead of %q", got, password)
	}
}

func TestAnInstanceKeepsTheHostThatItSelects(t *testing.T) {
	t.Parallel()
	spots := api{"Spot", byRegion, "default"}
	spots.offer(t, consumer)
	west := spots.instance("west", `"region": "us"`)
	consumer.fails(t, west, "krop plan -f -", `on host "us"`, "+ create")
	consumer.apply(t, west+spots.instance("east", ""))
	us.revertsDrift(t, "west")
	eu.revertsDrift(t, "east")
	eu.hasNoNote(t, "west")
	us.hasNoNote(t, "east")
	contains(t, consumer.run(t, "kubectl get spot west -o jsonpath={.status.composition.host}; krop tree spot/west"), "usNAME", "host us ")

	consumer.fails(t, spots.instance("far", `"region": "mars"`), "kubectl apply -f -", `spec.region: there is no host "mars", expected one of: eu, us`)
	consumer.fails(t, spots.instance("west", `"region": "eu"`), "kubectl apply -f -", `spec.region: the instance is on host "us" and can't move to host "eu"`)
	for _, hosts := range []string{"{names: [eu]}", "{}"} {
		provider.fails(t, api{"Spot", hosts, "default"}.blueprint(), "kubectl apply -f -", "spec.hosts: Forbidden: an instance keeps its host", "krop move")
	}
	provider.fails(t, "", "kubectl delete host us", "(Conflict)", `blueprint "spots"`, "instance")

	consumer.run(t, "kubectl delete spot west")
	us.hasNoNote(t, "west")
}

func TestTheAdministratorsHostKeepsItsInstances(t *testing.T) {
	t.Parallel()
	olds := api{"Old", "{}", "default"}
	olds.offer(t, consumer)
	consumer.apply(t, olds.instance("old", ""))
	eu.revertsDrift(t, "old")
	contains(t, provider.apply(t, api{"Old", "{names: [us]}", "default"}.blueprint()), "the administrator's host has 1 instance", "krop move")
	consumer.await(t, "[2 ]", placeOf, "old/old")
	consumer.apply(t, olds.instance("old", `"region": "edited"`)+olds.instance("young", ""))
	eu.revertsDrift(t, "old")
	us.hasNoNote(t, "old")
	contains(t, consumer.run(t, placeOf, "old/young"), "[2 us]")
}

func TestConsumersHaveTheirOwnNamespaces(t *testing.T) {
	t.Parallel()
	cells, halls := api{"Cell", "{names: [us], namespaces: Isolated}", "${schema.spec.namespace}"}, api{"Hall", "{names: [us]}", "${schema.spec.namespace}"}
	cells.offer(t, consumer, consumer2)
	if output := consumer.apply(t, cells.instance("same", "")); strings.Contains(output, "Warning") {
		t.Errorf("a namespace that is yet to be created causes: %s", output)
	}
	namespaceOf := func(who actor, name string) string {
		return who.run(t, "kubectl get cell %s -o jsonpath='{.status.composition.resources[0].namespace}'", name)
	}
	first := namespaceOf(consumer, "same")
	if !regexp.MustCompile(`^krop-default--[a-z2-7]{13}$`).MatchString(first) {
		t.Errorf("the namespace is %q", first)
	}
	contains(t, us.run(t, "kubectl -n %s get configmap same -o jsonpath={.data.namespace}", first), first)

	consumer2.apply(t, cells.instance("same", "")+cells.instance("intruder", `"namespace": "`+first+`"`)+cells.instance("system", `"namespace": "kube-system"`))
	tag := strings.TrimPrefix(namespaceOf(consumer2, "same"), "krop-default")
	for _, name := range []string{"same", "intruder", "system"} {
		if got := namespaceOf(consumer2, name); got == first || !strings.HasSuffix(got, tag) {
			t.Errorf("%s of the second consumer is in %s", name, got)
		}
	}
	halls.offer(t, consumer2)
	consumer2.fails(t, halls.instance("intruder", `"namespace": "`+first+`"`), "kubectl apply -f -", "belongs to another consumer")

	consumer.run(t, "kubectl delete cell same")
	contains(t, us.run(t, "kubectl get namespace %s --show-labels", first), "Active", "isolated-consumer=")
	report, err := bed.Check(t.Context(), "--wait=0")
	must(t, err)
	var unused []string
	for _, namespace := range report.UnusedNamespaces {
		isOwn := namespace.Name == first || strings.HasSuffix(namespace.Name, tag)
		if isOwn && strings.HasSuffix(namespace.Plane, "/us") { // other tests use namespaces of these names on other hosts
			unused = append(unused, namespace.Name)
		}
	}
	if !slices.Equal(unused, []string{first}) {
		t.Errorf("the unused namespaces are %v, want only %s", unused, first)
	}
	contains(t, report.String(), `unused: namespace "`+first+`" on host `)
}

func TestOrphansNameTheirHost(t *testing.T) {
	t.Parallel()
	strays := api{"Stray", "{names: [us]}", "default"}
	strays.offer(t, consumer)
	consumer.apply(t, strays.instance("stray", ""))
	uid, absent := consumer.run(t, "kubectl get stray stray -o jsonpath={.metadata.uid}"), "00000000-0000-0000-0000-000000000001"
	us.run(t, `kubectl get configmaps -l note=stray -o json | sed 's/%s/%s/; s/"name": "stray-/"name": "left-/; s/"note": "stray"/"note": "left"/' |
		kubectl create --field-manager=krop-%[2]s -f -`, uid, absent)
	provider.await(t, "host us ", "krop orphans")
	provider.run(t, `kubectl delete orphan $(kubectl get orphans -o jsonpath='{.items[?(@.spec.blueprint=="strays")].metadata.name}')`)
	us.hasNoNote(t, "left")
}
