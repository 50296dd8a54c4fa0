package agent

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

func binding(kind, name, connection, apiName, more string) string {
	return fmt.Sprintf("{apiVersion: krop.opendefense.cloud/v1alpha1, kind: %s, metadata: {name: %s}, spec: {connectionRef: {name: %s}, apis: [{name: %s}], %s}}",
		kind, name, connection, apiName, more)
}

func TestLongABindingCoversItsNamespaceAndYieldsToAClusterBinding(t *testing.T) {
	s := own(t, "scoped")
	s.local.lacks(api.Definitions, s.api())
	must(t, cluster.Connect(t.Context(), testbed.Consumer, s.name, s.api(), "--namespaces=scoped", "--adopt", "--roles"))
	s.local.await(api.Bindings, s.name, isReady)
	s.local.has(api.Definitions, s.api(), annotation(api.AnnotationConnection, s.name))
	contains(t, s.local.prints("get", "clusterrole", "krop-agent:scoped", s.api()+":edit", "-o=name"), ":edit")
	if rights := s.local.prints("get", "clusterrole", "krop-agent:scoped", "krop-agent:scoped:"+s.api(), "-o=yaml"); strings.Contains(rights, "secrets") {
		t.Errorf("the agent gets the Secrets of all namespaces:\n%s", rights)
	}
	s.ready("a", "")
	outside := s.local.in("scoped-outside")
	outside.addNamespace()
	must(t, outside.create("b", ""))
	outside.awaitStore("b", condition("Ready", "False/NotBound"))
	s.remote.lacks(api.Namespaces, "scoped-outside")

	// A ClusterBinding of another Connection isn't ready, and doesn't count.
	must(t, s.local.add(api.ClusterBindings, binding("ClusterBinding", "scoped-other", sharedAPI, s.api(), "")))
	s.local.await(api.ClusterBindings, "scoped-other", condition("Ready", "False/ForeignDefinition"))
	outside.hasStore("b", condition("Ready", "False/NotBound"))

	s.connect("--all-namespaces", "--adopt=false")
	outside.awaitStore("b", isReady)
	must(t, s.remote.create("theirs", ""))
	contains(t, s.local.create("theirs", ""), "set the binding's conflictPolicy to Adopt")
}

func TestLongABindingIsOnlyReadyIfItSyncs(t *testing.T) {
	s := own(t, "unready")
	for name, c := range map[string]struct{ api, want string }{
		"unready-absent":  {"things.example.org", "False/NotServed: the workspace does not serve"},
		"unready-kcp":     {"apibindings.apis.kcp.io", "False/NotServed: apibindings.apis.kcp.io is no API of krop"},
		"unready-foreign": {"connections.krop.opendefense.cloud", "False/ForeignDefinition"},
		"unready-rights":  {s.api(), "False/Forbidden"},
	} {
		must(t, s.local.add(api.ClusterBindings, binding("ClusterBinding", name, sharedAPI, c.api, "")))
		defer func() {
			s.local.await(api.ClusterBindings, name, condition("Ready", c.want))
			must(t, s.local.delete(api.ClusterBindings, name))
		}()
	}
}

func TestLongTheDefinitionFollowsTheBlueprint(t *testing.T) {
	s := own(t, "schema")
	s.connect()
	s.ready("a", "")
	grown := strings.NewReplacer("      note: string\n", "      note: string\n      colour: string\n", "name: Tier", "name: Class").Replace(blueprint(s.name, "stores"))
	must(t, bed.Apply(t.Context(), testbed.Provider, grown))
	s.local.await(api.Definitions, s.api(), field(2, "metadata", "generation"))
	eventually(t, func() error {
		must(t, s.local.edit("a", "colour: red"))
		_, err := s.remote.read(s.remote.stores, "a", []check{field("red", "spec", "colour")})
		return err
	})
	contains(t, s.local.prints("get", s.api()), "CLASS")

	// Versions with the same fields need no webhook.
	previous := "    apiVersion: v1\n    previousVersions:\n    - apiVersion: v1alpha1\n      spec: {text: string | default=\"first\", tier: string | default=\"small\", " +
		"extra: boolean | default=false, reads: string | default=\"\", note: string, colour: string}\n"
	must(t, bed.Apply(t.Context(), testbed.Provider, strings.NewReplacer("    apiVersion: v1alpha1\n", previous, "name: Class", "name: Rank").Replace(grown)))
	s.local.await(api.Definitions, s.api(), field(3, "metadata", "generation"), storesOnlyV1, field("None", "spec", "conversion", "strategy"))
	must(t, s.local.edit("a", "text: two"))
	s.local.awaitStore("a", isReady, field("two", "status", "echo"))

	must(t, s.local.delete(api.Definitions, s.api()))
	s.local.await(api.Definitions, s.api(), field(1, "metadata", "generation"), storesOnlyV1)
	s.remote.hasStore("a", field(nil, "metadata", "deletionTimestamp"))
}

func TestLongClusterScopedInstancesNeedAClusterBinding(t *testing.T) {
	must(t, offer(t.Context(), "zones", "zones"))
	t.Parallel()
	s := newScene(t, "zones", "")
	s.connect()
	s.ready("a", "")
	namespaced := s.local.in(metav1.NamespaceDefault)
	writtenBefore(t, namespaced.has(api.ConfigMaps, "a-settings"), s.local.hasStore("a"))
	contains(t, namespaced.prints("krop", "tree", "configmap/a-settings"), "store/a")
	must(t, namespaced.delete(api.ConfigMaps, "a-settings"))
	namespaced.await(api.ConfigMaps, "a-settings")
	must(t, s.remote.in(metav1.NamespaceDefault).patch(api.ConfigMaps, "a-settings", "data: {added: later}"))
	namespaced.await(api.ConfigMaps, "a-settings", field("later", "data", "added"))

	// Other namespaces have to ask for copies.
	other := s.local.in("zones")
	s.remote.in("zones").addNamespace()
	must(t, s.local.edit("a", "namespace: zones"))
	s.local.awaitStore("a", condition("Ready", "False/CopyFailed: not synced: ConfigMap a-settings"))
	namespaced.awaitGone(api.ConfigMaps, "a-settings")
	other.addNamespace()
	contains(t, s.local.why("a"), api.LabelCopies)
	must(t, other.patch(api.Namespaces, "zones", "metadata: {labels: {"+api.LabelCopies+`: "false"}}`))
	s.local.awaitStore("a", isReady)
	other.lacks(api.ConfigMaps, "a-settings")
	must(t, other.patch(api.Namespaces, "zones", "metadata: {labels: {"+api.LabelCopies+`: "true"}}`))
	must(t, s.local.edit("a", "text: two"))
	s.local.awaitStore("a", isReady)
	other.has(api.ConfigMaps, "a-settings")

	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")
	other.awaitGone(api.ConfigMaps, "a-settings")

	must(t, namespaced.add(api.Bindings, binding("Binding", "zones", "zones", s.api(), "")))
	namespaced.await(api.Bindings, "zones", condition("Ready", "False/NotBound"))
}
