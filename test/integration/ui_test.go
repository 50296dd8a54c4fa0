package integration

import (
	"context"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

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

func TestPageSaysThatItsDataIsOldWhileKropHangsOrIsDown(t *testing.T) {
	alone(t)
	consumer := newConsumer(t, "onlooker")
	consumer.create(bundle("watched", nil))
	page := openUI(t, consumer.user)
	page.Click("link", "watched")
	page.IsGreen(true)

	bed.Krop.Pause()
	t.Cleanup(bed.Krop.Resume)
	page.Text("Not updated since")
	page.Text("The server does not answer.")
	page.IsGreen(false)
	page.Screenshot("hangs")
	page.Click("link", "Instances") // a view that is opened meanwhile
	page.See("heading", "Instances")
	page.Text("The server does not answer.")
	page.Gone("StaticText", "There are no instances")
	bed.Krop.Resume()
	page.Click("link", "watched")
	page.IsGreen(true)

	bed.Krop.Kill()
	t.Cleanup(func() {
		if bed.Krop.Ready(context.Background()) != nil { // the test's context has ended
			must(t, bed.Krop.Start(context.Background()))
		}
	})
	page.Text("Not updated since")
	page.See("heading", "Bundle watched")
	page.IsGreen(false)
	page.Screenshot("killed")
	must(t, bed.Krop.Start(t.Context()))
	page.Gone("StaticText", "Not updated since")
	page.IsGreen(true)
}

// tenant may do anything with the bundles of one namespace. editor may only get and update them.
const namespaceRoles = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: enter}
rules: [{nonResourceURLs: ["/"], verbs: [access]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: enter}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: enter}
subjects: [{kind: User, name: tenant}, {kind: User, name: editor}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {namespace: west, name: tenant}
rules: [{apiGroups: [test.example.org], resources: [bundles], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: west, name: tenant}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: tenant}
subjects: [{kind: User, name: tenant}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {namespace: west, name: editor}
rules: [{apiGroups: [test.example.org], resources: [bundles], verbs: [get, update]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: west, name: editor}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: editor}
subjects: [{kind: User, name: editor}]
`

func TestPageServesUsersWithRightsInOneNamespace(t *testing.T) {
	t.Parallel()
	consumer := newConsumer(t, "landlord")
	consumer.kubectl("create", "namespace", "west")
	consumer.create(bundle("foreign", nil))
	consumer.applies("{apiVersion: test.example.org/v1alpha1, kind: Bundle, metadata: {namespace: west, name: rented}, spec: {}}")
	consumer.applies(namespaceRoles)
	eventually(t, "kcp knows the roles", func() error {
		_, err := bed.Kubectl(consumer.user).Run(t.Context(), "get", "bundle/rented", "--namespace=west", "--as=editor")
		return err
	})
	config, err := clientcmd.LoadFromFile(bed.Kubeconfig(consumer.user))
	must(t, err)
	config.Contexts[config.CurrentContext].Namespace = "west"
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, clientcmd.WriteToFile(*config, kubeconfig))
	serve := func(user string) string {
		return browser.ServeUI(t, filepath.Join(checkout, "bin", "krop"), kubeconfig, "--allow-writes", "--as="+user)
	}

	page := browser.Open(t, serve("tenant"))
	page.See("heading", "Instances in west")
	page.See("link", "rented")
	page.Gone("link", "foreign")
	page.Gone("StaticText", "forbidden")
	page.Screenshot("one-namespace")

	page.Go(serve("editor"))
	page.Text("You may not list bundles.")
	page.Screenshot("by-name")
	page.Fill("Name", "rented"+browser.Enter)
	page.Press("link", "Edit")
	page.Fill("text", "edited"+browser.Enter)
	page.See("heading", "Bundle rented in west")
	page.Text(" edited")
	consumer.kubectl("patch", "bundle/rented", "--namespace=west", "--type=merge", `-p={"spec":{"text":"without a watch"}}`)
	page.Text(" without a watch")
}
