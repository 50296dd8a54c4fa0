package browser_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/internal/ui"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/browser"
)

// orders is a database that waits for its server.
func orders() *graph.Graph {
	return &graph.Graph{
		Instance: graph.Instance{
			APIVersion: "db.example.org/v1alpha1", Kind: "Database", Resource: "databases", Namespace: "default", Name: "orders",
			Ready: "False", State: v1alpha1.SummaryInProgress, Message: "connection waits for server.status.endpoint",
		},
		Nodes: []graph.Node{
			{ID: "network", ResourceID: "network", Plane: v1alpha1.TargetHost, Kind: "Network", External: true, State: v1alpha1.StateReady, Health: graph.Healthy},
			{ID: "server", ResourceID: "server", Plane: v1alpha1.TargetProvider, Kind: "DatabaseServer", Name: "orders-x2", State: v1alpha1.StateApplied, Health: graph.Progressing,
				WaitingFor: "server.status.endpoint", Message: "the provider's DatabaseServer orders-x2 has no status.endpoint yet"},
			{ID: "connection", ResourceID: "connection", Plane: v1alpha1.TargetConsumer, Kind: "Secret", Name: "orders-connection",
				State: v1alpha1.StatePending, Health: graph.Progressing, WaitingFor: "server.status.endpoint"},
			{ID: "logins", ResourceID: "logins", Plane: v1alpha1.TargetConsumer, Kind: "ConfigMap", State: v1alpha1.StateApplied, Health: graph.Progressing,
				Collection: &graph.Collection{Ready: 12, Total: 14}},
		},
		Edges: []graph.Edge{{From: "server", To: "connection", Label: "status.endpoint"}, {From: "network", To: "server", Label: "status.subnet"}},
	}
}

// open writes a graph to a file, and opens that.
func open(t *testing.T, g *graph.Graph) *browser.Page {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "graph.html"))
	if err != nil {
		t.Fatal(err)
	}
	if err := ui.WriteHTML(file, g); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	return browser.Open(t, "file://"+file.Name())
}

func TestExportedPageShowsWhatAnInstanceConsistsOf(t *testing.T) {
	t.Parallel()
	page := open(t, orders())
	page.See("heading", "Database orders in default")
	page.Text("the provider's DatabaseServer orders-x2 has no status.endpoint yet")
	page.Text("Only the provider can change this.") // what to do about it
	for _, lane := range []string{"Consumer's workspace", "Provider's workspace", "Host cluster"} {
		page.See("heading", lane)
	}
	page.See("button", "server, DatabaseServer orders-x2: Has no status.endpoint yet")
	page.See("button", "connection, Secret orders-connection: Waits for server")
	page.Text("IN_PROGRESS")
	page.See("button", "network, Network: Only read · Ready")
	page.See("button", "logins, ConfigMap: 12/14, Applied")
	page.Text("status.endpoint")

	page.Click("button", "Secret orders-connection")
	page.See("complementary", "Secret connection")
	page.Type(browser.Escape)
	page.Gone("complementary", "Secret connection")
}

func TestExportedPageShowsWhatKeepsAnInstanceAsItIs(t *testing.T) {
	t.Parallel()
	g := orders()
	g.Instance.Paused, g.Instance.Protected, g.Instance.Orphaned, g.Instance.Revision = true, true, true, 3
	page := open(t, g)
	for _, text := range []string{"Paused", "Protected", "Orphaned", "Revision 3"} {
		page.Text(text)
	}
}

func TestExportedPageShowsNamesAsTheyAre(t *testing.T) {
	t.Parallel()
	const hostile = `</script><script>document.title="owned"</script><!--`
	g := orders()
	g.Nodes[1].Message = hostile
	open(t, g).Text(hostile)

	var written strings.Builder
	if err := ui.WriteHTML(&written, g); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(written.String(), hostile) {
		t.Error("a text of an object is part of the page's code")
	}
}

func TestExportedPageIsWalkedWithTheKeyboard(t *testing.T) {
	t.Parallel()
	page := open(t, orders())
	page.See("button", "network")
	page.Type("/" + browser.Tab) // from the filter to the first card
	page.Type(browser.ArrowRight)
	page.Type(browser.Enter)
	page.See("complementary", "DatabaseServer server")
}

func TestTheEndOfALongNameIsSetApartFromWhatMayBeCut(t *testing.T) {
	t.Parallel()
	g := orders()
	g.Nodes[2].Name = "orders-of-all-customers-in-europe-connection"
	page := open(t, g)
	page.See("button", g.Nodes[2].Name)
	page.Text("europe-connection")
	page.Gone("StaticText", g.Nodes[2].Name)
}
