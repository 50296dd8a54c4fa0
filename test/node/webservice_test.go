package node

import (
	"fmt"
	"strings"
	"testing"
)

const webServices = "webservices.platform.example.org"

// newTeam returns the team's workspaces staging and production, each with the example's WebService.
func (b tenants) newTeam() (staging, production shell, path string) {
	owner, path := b.newWorkspace(b.login("admin", "root"), "consumer")
	var stages []shell
	for _, name := range []string{"staging", "production"} {
		owner.apply("apiVersion: tenancy.kcp.io/v1alpha1\nkind: Workspace\nmetadata: {name: " + name + "}")
		owner.run("kubectl wait --for=jsonpath={.status.phase}=Ready workspace", name, timeout)
		stage := b.login("consumer", path+":"+name)
		stage.run("krop bind --roles", b.providerPath+":"+webServices, timeout)
		b.t.Cleanup(func() { stage.run("kubectl delete --all --wait=false", webServices) })
		stage.showOnFailure("krop why webservice/shop; krop tree webservice/shop")
		stage.apply(edited(b.t, read(b.t, "examples/web-service/shop.yaml"), "  config:", "  replicas: 1\n  config:"))
		stages = append(stages, stage)
	}
	return stages[0], stages[1], path
}

// throughKrop runs a statement by psql, at a port that krop forwards to the WebService's database.
func throughKrop(port int, statement string) string {
	return fmt.Sprintf(`krop port-forward webservice/shop %[1]d:5432 >/tmp/forward-%[1]d 2>&1 & forwarder=$!
trap 'kill $forwarder' EXIT
until grep -q . /tmp/forward-%[1]d; do sleep 1; done
value() { kubectl get secret shop-postgres -o "go-template={{base64decode .data.$1}}"; }
PGPASSWORD=$(value password) psql -h 127.0.0.1 -p %[1]d -U "$(value username)" "$(value dbname)" -qAtc "%[2]s" || cat /tmp/forward-%[1]d`, port, statement)
}

func TestTwoTeamsRunTheWebServiceInStagingAndProduction(t *testing.T) {
	b := sharedSite(t).newTenants()
	needCloudNativePG(t)
	b.host.showOnFailure("kubectl get pods -A")
	for _, plural := range []string{"databases", "caches", "webservices"} {
		if said := b.provider.with(read(t, "examples/web-service/"+plural+".yaml")).outputs("kubectl apply -f -"); strings.Contains(said, "Warning") {
			t.Errorf("%s: %s", plural, said)
		}
		b.provider.awaitReady("rgd/" + plural)
		b.provider.run("kubectl create clusterrolebinding", plural, "--clusterrole="+plural+".platform.example.org:bind --user=consumer")
	}
	staging, production, team := b.newTeam()
	otherStaging, otherProduction, otherTeam := b.newTeam()
	for _, stage := range []shell{staging, production, otherStaging, otherProduction} {
		stage.awaitReady("webservice/shop")
	}

	// Each team reaches its own database, and a viewer none.
	production.run(throughKrop(15432, "create table orders as select 'first' as owner"))
	otherProduction.run(throughKrop(15433, "create table orders as select 'second' as owner"))
	expect(t, "the first team's row", production.run(throughKrop(15434, "select owner from orders")), "first")
	expect(t, "the second team's row", otherProduction.run(throughKrop(15435, "select owner from orders")), "second")
	production.run("kubectl create clusterrole reader --verb=get,list,watch --resource='*.platform.example.org'")
	for _, role := range []string{"reader", "system:kcp:workspace:access"} {
		production.run("kubectl create clusterrolebinding viewer-"+role, "--user=provider --clusterrole="+role)
	}
	viewer := b.login("provider", team+":production")
	viewer.await("shop", "kubectl get webservices")
	viewer.await("you need the right to create webservices/portforward", "timeout 20 krop port-forward webservice/shop 15436:5432")
	expect(t, "the setting in the Pod", production.run("krop exec webservice/shop -- sh -c 'echo $GREETING'"), "hello")
	production.await("started", "krop run webservice/shop --resource=nightly")

	// A new setting repeats no migration, and a new image does.
	const migration = `{.status.composition.resources[?(@.id=="migration")].uid}`
	first := staging.get("webservice/shop", migration)
	for _, change := range []string{`"config": {"GREETING": "hi"}`, `"image": "example.org/shop:2"`} {
		staging.run(`kubectl patch webservice/shop --type=merge -p '{"spec": {` + change + `}}'`)
		staging.awaitReady("webservice/shop")
		if isRepeated := staging.get("webservice/shop", migration) != first; isRepeated != strings.Contains(change, "image") {
			t.Errorf("after %s, the migration is repeated: %t", change, isRepeated)
		}
	}
	images := b.provider.run(`krop instances rgd/webservices -o 'jsonpath={range .items[*]}{.metadata.annotations.kcp\.io/path}={.spec.image} {end}'`)
	for _, want := range []string{team + ":staging=example.org/shop:2", team + ":production=example.org/shop:1", otherTeam + ":staging=example.org/shop:1"} {
		if !strings.Contains(images, want) {
			t.Errorf("krop instances lacks %s: %s", want, images)
		}
	}

	// A revision whose Pods never get ready stops in staging.
	broken := edited(t, read(t, "examples/web-service/webservices.yaml"), "httpGet: {path: /,", "httpGet: {path: /missing,")
	b.provider.apply(edited(t, broken, "  rollout:\n", "  rollout:\n    stepTimeout: 30s\n"))
	b.provider.await("has stopped: stage staging", "krop rollout status rgd/webservices", timeout)
	production.apply("apiVersion: platform.example.org/v1alpha1\nkind: WebService\nmetadata: {name: blog}\nspec: {image: 'example.org/shop:1', replicas: 1, database: {enabled: true}}")
	production.awaitReady("webservices --all")
	const revisions = "{.items[*].status.composition.graphRevision}"
	expect(t, "the revisions in production", production.get("webservices", revisions)+" "+otherProduction.get("webservices", revisions), "1 1 1")
	b.provider.run("krop rollback rgd/webservices")
	b.provider.await("successfully rolled out", "krop rollout status rgd/webservices --timeout="+rolloutPatience.String())
}
