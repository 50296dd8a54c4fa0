package tutorials

import "testing"

const (
	cleanUp      = "Clean up"
	postgresPage = "docs/tutorials/offer-postgresql.md"
)

var (
	firstAPI       = lesson{page: "README.md", only: "A first API", failing: []string{"invalid.yaml"}}
	firstBlueprint = lesson{page: "docs/tutorials/first-blueprint.md", failing: []string{"krop validate", "wrong.yaml"}}

	// The lessons between these two use the offering.
	offerPostgres    = lesson{page: postgresPage, without: cleanUp, failing: []string{"kubectl delete"}}
	withdrawPostgres = lesson{page: postgresPage, only: cleanUp}

	changeAnAPI = lesson{
		page:    "docs/tutorials/change-an-api.md",
		failing: []string{"krop plan", "krop plan", "krop plan", "kubectl apply", "kubectl apply", "krop rollout status"},
	}
	orderFromACluster = lesson{page: "docs/tutorials/order-from-a-cluster.md", failing: []string{"kubectl patch"}}
	furnishAWorkspace = lesson{page: "docs/tutorials/furnish-a-workspace.md", failing: []string{"delete baseline"}}
)

func TestTheTutorialsWorkAsShown(t *testing.T) {
	dir := unpack(t, "*")
	startPlayground(t, dir, "--operators", "--cluster")
	newReader(t, dir).follow(
		firstAPI, firstBlueprint, offerPostgres, changeAnAPI, orderFromACluster, withdrawPostgres, furnishAWorkspace,
		lesson{page: "examples/database/README.md"},
	)
	checkVolumes(t, dir)
}

func TestLongTheFirstStepsNeedOnlyKCPAndWorkASecondTime(t *testing.T) {
	dir := unpack(t, "kcp", "krop", "kubectl*")
	startPlayground(t, dir)
	newReader(t, dir).follow(firstBlueprint, firstAPI, firstBlueprint)
}

func TestLongThePostgresTutorialsWorkASecondTime(t *testing.T) {
	dir := unpack(t, "*")
	startPlayground(t, dir, "--operators", "--cluster")
	newReader(t, dir).follow(
		offerPostgres, orderFromACluster, changeAnAPI, withdrawPostgres,
		offerPostgres, changeAnAPI, orderFromACluster, withdrawPostgres,
	)
}

// The web service has its own playground, since another example has a blueprint with the name caches too.
func TestLongTheWebServiceWorksAsShown(t *testing.T) {
	dir := unpack(t, "*")
	startPlayground(t, dir, "--operators")
	newReader(t, dir).follow(lesson{page: "examples/web-service/README.md"})
}

func TestLongTheExamplesWorkAsShown(t *testing.T) {
	dir := unpack(t, "*")
	startPlayground(t, dir, "--operators")
	newReader(t, dir).follow(
		lesson{page: "examples/application/README.md", without: "Order it with Helm"}, // test/integration does that with Helm's library
		lesson{page: "examples/cache/README.md"},
		lesson{page: "examples/certificate/README.md"},
		lesson{page: "examples/postgres/README.md"},
		lesson{page: "examples/site/README.md"},
		lesson{page: "examples/vm/README.md"},
	)
}
