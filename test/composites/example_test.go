package composites

import (
	"encoding/base64"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestTheGuidesClaimGetsItsDatabaseAndItsLogin(t *testing.T) {
	// It is not parallel, since it counts all of krop's requests.
	provider, consumer, host := terminal{t, testbed.Provider}, newConsumer(t), terminal{t, testbed.Host}
	const example = "../../examples/crossplane-claim"
	blueprint, warnings := provider.imported("", "-f", example)
	if strings.Count(warnings, "warning:") != 1 {
		t.Errorf("want only the warning about the Function, got:\n%s", warnings)
	}
	provider.offer(blueprint, consumer)
	consumer.run("apply -f " + example + "/orders.yaml")
	consumer.ready("sqldatabases.example.org/orders")

	const grants = "grants.sql.example.com -l krop.opendefense.cloud/blueprint=sqldatabases.example.org"
	name := host.run("get " + grants + " -o jsonpath={.items[0].metadata.name}")
	grant := external(t, "Grant", name)
	if grant == nil {
		t.Fatalf("the Grant %s does not exist", name)
	}
	database, user := external(t, "Database", grant.Database), external(t, "User", grant.User)
	if database == nil || user == nil || database.Size != 20 {
		t.Fatalf("the grant %+v has the database %+v", grant, database)
	}
	consumer.run("get secret orders-login -o jsonpath={.data.password}", base64.StdEncoding.EncodeToString([]byte(user.Password)))
	consumer.await("get sqldatabases.example.org orders -o jsonpath={.status.id}", database.ID)
	expectCheapEvent(t, host, grants)

	// The Usage has become order: a paused Grant keeps its finalizer, and the Database waits for it.
	host.run("annotate " + grants + " crossplane.io/paused=true")
	host.await("get "+grants+" -o jsonpath={..reason}", "ReconcilePaused")
	consumer.run("delete sqldatabases.example.org orders --wait=false")
	host.await("get "+grants+" -o jsonpath={..deletionTimestamp}", "Z")
	host.run("get "+strings.Replace(grants, "grants", "databases", 1)+" -o jsonpath={.items[0].kind}<{.items[0].metadata.deletionTimestamp}>", "Database<>")
	host.run("annotate " + grants + " crossplane.io/paused-")
	consumer.await("get sqldatabases.example.org orders", "NotFound")
	if external(t, "Database", grant.Database) != nil {
		t.Error("the database has outlived its claim")
	}
}
