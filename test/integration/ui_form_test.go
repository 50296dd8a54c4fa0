package integration

import (
	"testing"

	"go.opendefense.cloud/krop/test/browser"
)

func TestPageSavesWhatIsTypedAndNamesWhatIsLost(t *testing.T) {
	t.Parallel()
	provider := as(t, bed.NewProvider(t, "depots"))
	consumer := as(t, bed.NewConsumer(t, "storekeeper", provider.user))
	provider.offersFile(testdata("depots.yaml"), consumer.user)
	wantSpec := func(want string) {
		t.Helper()
		if got := consumer.kubectl("get", "depot/main", "-o=jsonpath={.spec}"); got != want {
			t.Fatalf("the spec is %s, want %s", got, want)
		}
	}

	page := openUI(t, consumer.user, "--allow-writes")
	page.Press("link", "Catalogue")
	page.Press("link", "Order Depot")
	orderDepot(page)
	wantSpec(`{"memory":"64Mi","ratio":-0.5,"tags":{"A":"one","B":"two"},"volumes":["a","b"]}`)

	// The collection waits for the server, and its member goes all the same.
	page.Press("link", "Edit")
	page.Fill("memory", "1Gi")
	page.Press("button", "Remove volumes[1]")
	page.Text("ConfigMap main-b in your workspace")
	page.Text("Any data in it is lost.")
	page.See("checkbox", "Delete or replace")
	page.Press("link", "Cancel")

	// The default is an empty list, so both ways give the same spec.
	for _, buttons := range [][]string{{"Remove volumes[1]", "Remove volumes[0]"}, {"Unset volumes"}} {
		page.Press("link", "Edit")
		for _, button := range buttons {
			page.Press("button", button)
		}
		page.Text(`spec.volumes: ["a","b"] → []`)
		page.Screenshot("emptied")
		page.Text("it is deleted with its data")
		page.See("checkbox", "Delete or replace")
		page.Gone("StaticText", "Release")
		page.Press("link", "Cancel")
	}

	consumer.kubectl("delete", "configmap/main-b")
	page.Text("Not ready")
	page.Screenshot("recreated")
	page.Press("link", "Instances")
	page.See("button", "1 Not ready")
	page.IsGreen(false)

	providers := openUI(t, provider.user)
	providers.See("cell", "1 instance not ready")
	providers.Click("link", "depots")
	providers.Text("Workspace " + consumer.user.Workspace())
	providers.Gone("StaticText", consumer.cluster())
	providers.IsGreen(false)

	page.Press("link", "main")
	page.See("link", "Edit")
	consumer.kubectl("delete", "depot/main")
	page.Text(`"main" does not exist`)
	page.Gone("link", "Edit")
}

func orderDepot(page *browser.Page) {
	page.Fill("name", "main")
	page.Fill("namespace", "two words")
	page.Described("textbox", "namespace", "lower-case letters")
	page.Fill("namespace", namespace)
	page.Fill("count", "abc")
	page.Described("textbox", "count", "Enter a whole number.")
	page.Fill("count", " ")
	page.Fill("ratio", "-0.5")
	page.Press("button", "Add to tags")
	page.Type("A" + browser.Tab + "one")
	page.Press("button", "Add to tags")
	page.Text("Enter a key.")
	page.Press("button", "Order")
	page.Focused("textbox", "Key") // nothing is sent
	page.Type("A" + browser.Tab + "two")
	page.Text("Another entry has this key.")
	page.Screenshot("keys")
	page.Press("button", "Order")
	page.Focused("textbox", "Key")
	page.Type("B")
	for _, volume := range []string{"a", "b"} {
		page.Press("button", "Add to volumes")
		page.Type(volume)
	}
	page.Press("button", "Order")
	page.See("heading", "Depot main in default")
	page.Text("ACTIVE")
}
