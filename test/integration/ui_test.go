package integration

import (
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/browser"
	"go.opendefense.cloud/krop/test/testbed"
)

// openUI runs krop ui as a user does, and opens the address that it prints.
func openUI(t *testing.T, user testbed.User, flags ...string) *browser.Page {
	t.Helper()
	return browser.Open(t, browser.ServeUI(t, filepath.Join(checkout, "bin", "krop"), bed.Kubeconfig(user), flags...))
}

func TestPageShowsWhatAnInstanceWaitsFor(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "pictures")
	page := openUI(t, consumer.user)
	page.Text("There are no instances in this workspace yet.")

	created := consumer.create(bundle("picture", map[string]any{"parts": []any{"a", "b", "c", "d", "e", "f", "g"}}))
	page.Click("link", "picture")
	page.See("heading", "Bundle picture in default")
	page.See("button", "parts, ConfigMap: 7/7, Ready")
	page.See("button", "Waits for far")

	page.Click("button", "parts, ConfigMap")
	page.Text("picture-g")
	page.Click("button", "Secret picture-sealed")
	page.Text("(hidden)")
	page.Click("button", "ConfigMap "+provider.child(configMaps, created, "far").GetName())
	page.Text("This object is in the provider's workspace.")

	provider.patch(configMaps, provider.child(configMaps, created, "far").GetName(), `{"data":{"token":"t-1"}}`)
	page.See("button", "ConfigMap picture-relay: Ready")

	consumer.kubectl("annotate", "bundle", "picture", "krop.opendefense.cloud/deletion-protection=true", "krop.opendefense.cloud/paused=true")
	page.Click("link", "Instances")
	page.Text("Paused")
	page.Text("Protected")
	page.See("button", "1 ACTIVE")
}

func TestPageShowsBlueprintsAndTheirRevisions(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newConsumer(t, "counted")
	consumer.create(bundle("one", nil))
	page := openUI(t, provider.user)
	page.See("heading", "Blueprints")
	page.Click("link", "bundles")
	page.See("heading", "Blueprint bundles")
	page.See("button", "relay, ConfigMap")
	page.See("button", "forEach, One for each element")
	page.Text("data.token")
	page.See("columnheader", "Instances")
	page.Gone("cell", "?")
}
