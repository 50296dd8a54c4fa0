package integration

import (
	"strings"
	"testing"
)

// keypairs has a child that tells an operator which Secret to write, under a name that consumers choose.
const keypairs = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: keypairs}
spec:
  schema: {group: ` + authoringGroup + `, apiVersion: v1alpha1, kind: Keypair, spec: {rotation: integer | default=0}}
  resources:
  - id: order
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: keypair}, data: {secretName: "${schema.metadata.name}-keypair"}}
  - id: issued
    target: provider
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: default, name: "${order.data.secretName}"}}
  - id: copy
    generate: {passphrase: {renewOn: "${schema.spec.rotation}"}}
    template: {apiVersion: v1, kind: Secret, metadata: {name: "${schema.metadata.name}"}, data: "${issued.data}"}
`

func TestSecondConsumerDoesNotGetTheSecretOfTheFirst(t *testing.T) {
	t.Parallel()
	provider, first, second := theOffers(t), newUser(t, "keyholder"), newUser(t, "namesake-of-keyholder")
	provider.submits(keypairs, false, "${order.metadata.name}", "shared: true")
	// The compiler cannot show who chooses a field of a map that has a hash elsewhere.
	provider.submits(strings.Replace(keypairs, `{secretName: "${schema.metadata.name}-keypair"}`,
		`'${{"secretName": schema.metadata.name + "-keypair", "of": uniqueName}}'`, 1), true)
	must(t, bindOfferings(t.Context(), first.user, "keypairs"))
	must(t, bindOfferings(t.Context(), second.user, "keypairs"))
	const web = "apiVersion: " + authoringGroup + "/v1alpha1\nkind: Keypair\nmetadata: {name: web}\nspec: {}"

	first.submits(web, true)
	provider.kubectl("create", "secret", "generic", "web-keypair", "--from-literal=key=one")
	first.awaitsField(secrets, "web", "b25l", "data", "key")
	second.submits(web, false, "Conflict", "in use by another consumer")
	must(t, second.missing(secrets, "web"))

	passphrase := func() string { return first.kubectl("get", "secret", "web", "-o", "jsonpath={.data.passphrase}") }
	before := passphrase()
	first.patch(authored("keypairs"), "web", `{"spec": {"rotation": 1}}`)
	if after := passphrase(); before == "" || after == "" || after == before {
		t.Errorf("a rotation changes %q to %q", before, after)
	}

	first.kubectl("delete", "keypair", "web", "--timeout=2m")
	second.submits(web, false, "in use by another consumer")
	provider.kubectl("delete", "secret", "web-keypair")
	second.submits(web, true)
}
