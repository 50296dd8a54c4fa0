package integration

import "testing"

func TestNamesCompleteWhateverTheScopeOfTheirKind(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "typist")
	const rule = `{id: rule, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}", namespace: default}}}`
	consumer.kubectl("krop", "bind", provider.sells("Realm", `scope: Cluster, spec: {motto: string}`, rule), "--timeout=2m")
	consumer.kubectl("krop", "bind", provider.sells("Shire", `spec: {motto: string}`, marketChild("v1", "ConfigMap")), "--timeout=2m")
	consumer.kubectl("create", "namespace", "west")
	consumer.soonRunsKrop(true, "created", "create", "realm", "north")
	consumer.soonRunsKrop(true, "created", "create", "shire", "near")
	consumer.soonRunsKrop(true, "created", "create", "shire", "far", "--namespace=west")

	provider.runsKrop(true, "rgd/realms\n", "__complete", "consumers", "")
	for _, test := range []struct{ namespace, typed, want string }{
		{"default", "realms/", "realms/north"},
		{"west", "realms/", "realms/north"},
		{"default", "shires/", "shires/near"},
		{"west", "shires/", "shires/far"},
	} {
		got := consumer.kubectl("krop", "__complete", "why", "--namespace="+test.namespace, test.typed)
		if want := test.want + "\n:4\n"; got != want {
			t.Errorf("%s in the namespace %s completes to %q, want %q", test.typed, test.namespace, got, want)
		}
	}
}
