package composites

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func connLogin(group, name, ref string) string {
	return fmt.Sprintf("apiVersion: %s/v1\nkind: Login\nmetadata: {name: %s}\nspec: {writeConnectionSecretToRef: %s}", group, name, ref)
}

func connData(password string) string {
	return fmt.Sprintf(`{"password":%q,"port":"NTQzMg=="}`, base64.StdEncoding.EncodeToString([]byte(password)))
}

// connUser is the name of the only User of a blueprint.
func connUser(host terminal, group string) string {
	return host.run("get users.sql.example.com,users.sql.m.example.com -A -o jsonpath={.items[0].metadata.name} -l " + v1alpha1.LabelBlueprint + "=logins." + group)
}

// connArrived doesn't wait: the instance is ready.
func connArrived(consumer terminal, secret, user string) {
	consumer.t.Helper()
	consumer.run("get -o jsonpath={.data} secret "+secret, connData(external(consumer.t, "User", user).Password))
}

// connRotate changes the password in the Secret of a cluster-scoped User, whose provider must not put it back.
func connRotate(host terminal, user, password string) {
	user = "users.sql.example.com/" + user
	host.run("annotate --overwrite " + user + " crossplane.io/paused=true")
	host.await("get "+user+" -o jsonpath={.status.conditions}", "ReconcilePaused")
	ref := "get " + user + " -o jsonpath={.spec.writeConnectionSecretToRef."
	host.run(fmt.Sprintf(`patch secret %s -n %s -p {"stringData":{"password":%q}}`, host.run(ref+"name}"), host.run(ref+"namespace}"), password))
}

func TestConnectionDetailsReachAClaim(t *testing.T) {
	provider, consumer, host := scene(t)
	const group = "claim.connection.example.org"
	provider.offer(testdata(t, "connection-patches.yaml", "GROUP", group, "SCOPE", "Namespaced"), consumer)
	consumer.run("create secret generic foreign --from-literal=a=b")
	consumer.fails(connLogin(group, "connected", "{name: foreign}"), "apply -f -", "Conflict", "Secret default/foreign")

	consumer.apply(connLogin(group, "connected", "{name: first, namespace: kube-system}"))
	consumer.ready("login/connected")
	user := connUser(host, group)
	connArrived(consumer, "first", user)
	consumer.run("get secret first", "connection.crossplane.io/v1alpha1")
	host.run("get -o jsonpath={.spec.writeConnectionSecretToRef.namespace} users.sql.example.com "+user, "krop-default--")

	connRotate(host, user, "rotated")
	consumer.await("get secret first -o jsonpath={.data}", connData("rotated"))
	version := consumer.run("get secret first -o jsonpath=({.metadata.resourceVersion})")
	consumer.run("annotate login/connected example.org/note=unused") // composes before it answers
	consumer.run("get secret first -o jsonpath=({.metadata.resourceVersion})", version)

	consumer.apply(connLogin(group, "connected", "{name: second}"))
	consumer.await("get secret second -o jsonpath={.data}", connData("rotated"))
	consumer.await("get secret first", "NotFound")
	if shown := consumer.run("get logins,events -o yaml"); strings.Contains(shown, "rotated") || strings.Contains(shown, "cm90YXRlZA") {
		t.Error("the password is in the status or in an event")
	}
}

func TestConnectionSecretOfPatchesHasTheInstancesName(t *testing.T) {
	provider, consumer, host := scene(t)
	const group = "patches.connection.example.org"
	provider.offer(testdata(t, "connection-patches.yaml", "GROUP", group, "SCOPE", "Namespaced", "LegacyCluster", "Namespaced", "sql.example", "sql.m.example"), consumer)
	consumer.apply(connLogin(group, "patched", "null"))
	consumer.ready("login/patched")
	connArrived(consumer, "patched-connection", connUser(host, group))
}

func TestConnectionSecretOfATemplateIsCopied(t *testing.T) {
	provider, consumer, host := scene(t)
	const group = "template.connection.example.org"
	blueprint, _ := provider.imported(testdata(t, "connection-template.yaml", "GROUP", group))
	provider.offer(blueprint, consumer)
	consumer.apply(connLogin(group, "templated", "{name: templated-login}"))
	consumer.ready("login/templated")
	user := connUser(host, group)
	connArrived(consumer, "templated-login", user)
	host.run("get secrets -A --field-selector=metadata.name=templated-login -o jsonpath={..data}", connData(external(t, "User", user).Password))

	// Its User names the Secret of the first one.
	consumer.apply(connLogin(group, "latecomer", "{name: late}"))
	consumer.run("get secret late -o jsonpath={.data}", `{"port":"NTQzMg=="}`)
}

func TestConnectionDetailsOfANestedCompositeReachItsParent(t *testing.T) {
	provider, consumer, host := nestingScene(t)
	const inner, outer = "inner.connection.example.org", "outer.connection.example.org"
	provider.offer(testdata(t, "connection-patches.yaml", "GROUP", inner, "SCOPE", "Cluster", "Login", "InnerLogin"), provider, consumer)
	provider.offer(testdata(t, "connection-patches.yaml", "GROUP", outer, "SCOPE", "Namespaced",
		"LegacyCluster", "LegacyCluster, connectionSecretsNamespace: crossplane-system", "users, target: host", "logins, target: consumer",
		"sql.example.com/v1, kind: User", inner+"/v1, kind: InnerLogin", "forProvider: {region: north}", "", "  defaultTarget: host\n", ""), consumer)
	consumer.run("create namespace shop")
	consumer.pipe(connLogin(outer, "parent", "{name: login}"), "apply -n shop -f -")
	const parent = "logins." + outer + "/parent -n shop"
	consumer.ready(parent)
	user := connUser(host, inner)
	connArrived(consumer, "login -n shop", user)
	connRotate(host, user, "rotated")
	consumer.await("get secret login -n shop -o jsonpath={.data}", connData("rotated"))

	const binding = "apibinding/innerlogins"
	claim := slices.Index(strings.Fields(consumer.run("get "+binding+" -o jsonpath={.spec.permissionClaims[*].resource}")), "secrets")
	setState := fmt.Sprintf(`patch %s --type=json -p [{"op":"replace","path":"/spec/permissionClaims/%d/state","value":%%q}]`, binding, claim)
	consumer.run(fmt.Sprintf(setState, "Rejected"))
	consumer.await("get -o jsonpath={.status.conditions} "+parent, "can't be read: krop may not get secrets")
	consumer.run("get secret login -n shop -o jsonpath={.data}", connData("rotated"))
	consumer.run(fmt.Sprintf(setState, "Accepted"))
	consumer.ready(parent)
}

func TestConnectionDetailsAreRenderedFromFiles(t *testing.T) {
	t.Parallel()
	provider := terminal{t, testbed.Provider}
	function, err := bed.StartFunction(t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "connection-render"})
	must(t, err)
	const group = "render.connection.example.org"
	blueprint, _ := provider.imported(testdata(t, "connection-template.yaml", "GROUP", group))
	provider.pipe(blueprint+"---\n"+connLogin(group, "shop", "{name: login}")+`
---
apiVersion: sql.m.example.com/v1
kind: User
metadata: {name: user, namespace: there, annotations: {`+v1alpha1.AnnotationProducedKey+`: user}}
spec: {writeConnectionSecretToRef: {name: raw}}
---
apiVersion: v1
kind: Secret
metadata: {name: raw, namespace: there}
stringData: {password: one}
`, "krop render -f - --schemas "+managedCRDs+" --function go-templating="+function.Address(), "# connection: in the consumer's workspace", "password: b25l")
}

func TestConnectionSecretsOfCompositesAreOnTheHost(t *testing.T) {
	provider, consumer, host := nestingScene(t)
	const group, password = "host.connection.example.org", "get -o jsonpath={.data.password} secret "
	imported, _ := provider.imported(testdata(t, "connection-host.yaml", "GROUP", group), "--target=host")
	blueprints := strings.Split(imported, "\n---\n")
	for _, name := range []string{"draws", "xdraws", "raffles"} {
		at := slices.IndexFunc(blueprints, func(text string) bool { return strings.Contains(text, "name: "+name+"."+group) })
		provider.offer(blueprints[at], provider, consumer)
	}
	seen := func(blueprint, key string) string {
		return host.run("get configmaps -A -o jsonpath={.items[0].data." + key + "} -l " + v1alpha1.LabelBlueprint + "=" + blueprint + "." + group)
	}
	for _, kind := range []string{"Draw", "Raffle"} {
		consumer.apply("apiVersion: " + group + "/v1\nkind: " + kind + "\nmetadata: {name: lucky}\nspec: {}")
		consumer.ready(kind + "/lucky")
	}

	own := seen("draws", "secretName")
	drawn := host.run(password + own)
	consumer.run(`patch draw/lucky --type=merge -p {"spec":{"writeConnectionSecretToRef":{"name":"later"}}}`)
	consumer.await(password+"later", drawn)
	if used := seen("draws", "used"); used != drawn || drawn == "" {
		t.Errorf("the child has %q, and the Secret had %q", used, drawn)
	}

	copied, ofNested := seen("raffles", "secretName"), seen("xdraws", "secretName")
	drawn = host.run(password + ofNested)
	host.await(password+copied, drawn)
	consumer.run(`patch -p {"stringData":{"password":"edited"}} secret ` + copied)
	consumer.await(password+copied, drawn)
	host.run(password+copied, drawn)

	consumer.run("delete --timeout=2m draw/lucky raffle/lucky")
	for _, secret := range []string{own, copied, ofNested} {
		host.await("get secret "+secret, "NotFound")
	}
}
