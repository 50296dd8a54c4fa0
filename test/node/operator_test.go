package node

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
)

const importPage = "docs/migrate/from-api-syncagent.md"

func TestAnOperatorsCRDIsOfferedOrderedThroughArgoCDAndAnswers(t *testing.T) {
	needOwnNode(t)
	b := sharedSite(t).manualsTenants()
	needCloudNativePG(t)
	b.offerClusters()
	order := section(t, importPage, "Order a database")[0].Text
	b.orderFromGit(order)
	b.awaitHealth("Database", "Healthy")

	b.awaitRouteToDatabase("billing-app")
	const query = `psql "$(kubectl get secret billing-app -o 'go-template={{base64decode .data.uri}}')" -Atc "show max_connections"`
	expect(t, "the ordered setting", b.consumer.run(query), "50")

	fields := b.consumer.run(`kubectl explain databases.spec --recursive`)
	_, fields, _ = strings.Cut(fields, "FIELDS:")
	expect(t, "the fields", strings.Join(strings.Fields(fields), " "),
		"instances <integer> -required- postgresql <Object> parameters <Object> max_connections <string> storage <Object> size <string>")
	b.expectRejection(edited(t, order, "instances: 1", "imageName: other"), `unknown field "spec.imageName"`)

	// The CRD allows any string as a size, so only the operator's webhook can reject these.
	b.expectRejection(edited(t, order, "1Gi", "500Mi"), "can't shrink existing storage")
	badOrder := edited(t, order, "1Gi", "plenty")
	b.expectRejection(edited(t, badOrder, "billing", "other"), "Size value isn't valid")
	expect(t, "the stored sizes", b.consumer.get("databases", "{.items[*].spec.storage.size}"), "1Gi")

	// This consumer has no namespace on the host yet.
	newcomer := b.manualsTenants()
	newcomer.consumer.run("krop bind root:provider:databases.db.example.org", timeout)
	newcomer.expectRejection(badOrder, "Size value isn't valid")
}

// offerClusters follows the provider's steps, with the node in place of the playground.
func (b tenants) offerClusters() {
	r := newReader(b.t)
	r.saveKubeconfig(".playground/provider.kubeconfig", b.provider)
	r.run(`cp "$KUBECONFIG" .playground/host.kubeconfig`)
	r.ownWords = strings.NewReplacer("--user=krop", "--serviceaccount="+b.namespace+":krop")
	b.t.Cleanup(func() { b.host.run("kubectl delete --ignore-not-found clusterrolebinding/krop-database") })
	r.follow(importPage, "Import the CRD", "Publish it")
	b.t.Cleanup(func() {
		r.run("kubectl annotate -f database/blueprint.yaml krop.opendefense.cloud/force-delete=true")
		r.run("kubectl delete -f database/blueprint.yaml", timeout)
	})
}

// orderFromGit follows the steps for Argo CD, with a Database in place of the Project.
func (b tenants) orderFromGit(order string) {
	// This runs after Argo CD has ended, which would order again.
	b.t.Cleanup(func() { b.consumer.run("kubectl delete databases --all", timeout) })
	b.consumer.showOnFailure("krop why database/billing")
	page, err := manual.Read(gitopsPage)
	must(b.t, err)
	project, err := page.Find("yaml", "name: shop")
	must(b.t, err)
	r := b.argoCDReader()
	r.ownWords = strings.NewReplacer(project, order, "shop", "billing", "Project.example.org", "Database.db.example.org",
		"projects.example.org", "databases.db.example.org", "project.example.org", "database.db.example.org")
	r.follow(gitopsPage, "Add the health checks", "Register the workspace", "Create the Application", "Bind an API and order")
}

func (b tenants) expectRejection(order, reason string) {
	b.t.Helper()
	output, err := b.consumer.with(order).try("kubectl apply -f - 2>&1")
	b.t.Log(output)
	if err == nil || !strings.Contains(output, reason) {
		b.t.Errorf("want a rejection with %q of:\n%s", reason, order)
	}
}
