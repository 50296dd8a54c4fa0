package agent

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const convertedAlpha = `    previousVersions:
    - apiVersion: v1alpha1
      deprecated: true
      spec: {text: string | default="first", tier: string | default="small", extra: boolean | default=false, reads: string | default="", note: string}
      conversion:
        toCurrent: {words: "${schema.spec.text}"}
        fromCurrent: {text: "${schema.spec.words}"}
`

// publishV1 renames text to words, and adds zone.
func (s *scene) publishV1(previous string) error {
	return bed.Apply(s.t.Context(), testbed.Provider, strings.NewReplacer(
		"    apiVersion: v1alpha1\n", "    apiVersion: v1\n"+previous,
		"      text: string", "      zone: string\n      words: string",
		"schema.spec.text", "schema.spec.words").Replace(blueprint(s.name, "stores")))
}

// moveToV1 returns the cluster as clients of the old version see it.
func (s *scene) moveToV1() (old side) {
	s.t.Helper()
	must(s.t, s.publishV1(convertedAlpha))
	old = s.local
	s.local.stores.Version, s.remote.stores.Version = "v1", "v1"
	return old
}

// removeAlpha needs no breaking change, once the agent and krop have moved on.
func (s *scene) removeAlpha() *unstructured.Unstructured {
	s.t.Helper()
	eventually(s.t, func() error { return s.publishV1("") })
	return s.local.await(api.Definitions, s.api(), field("None", "spec", "conversion", "strategy"))
}

// applyOnServer is repeated while the cluster changes to a new definition.
func (s side) applyOnServer(name, spec, manager string) (output testbed.Output) {
	s.t.Helper()
	eventually(s.t, func() (err error) {
		output, err = s.apply(name, spec, "--server-side", "--field-manager="+manager)
		return err
	})
	return output
}

var storesOnlyV1 = field([]string{"v1"}, "status", "storedVersions")

// It stops the agent, and so runs alone.
func TestLongAVersionComesAndGoes(t *testing.T) {
	must(t, offer(t.Context(), "versions", "stores"))
	s := newScene(t, "versions", "versions")
	s.connect()
	s.local.applyOnServer("a", "text: one, note: kept", "old")
	local, remote, secret := s.local.awaitStore("a", isReady), s.remote.hasStore("a"), s.local.has(api.Secrets, "a-login")

	old := s.moveToV1()
	s.local.await(api.Definitions, s.api(), storesOnlyV1)
	s.local.awaitStore("a", isReady, field("one", "spec", "words"), field(local.GetGeneration(), "metadata", "generation"))

	t.Log("clients of both versions share an instance")
	s.local.applyOnServer("a", "zone: north", "new")
	contains(t, old.applyOnServer("a", "text: two, note: kept", "old").Stderr, "v1alpha1 Store is deprecated")
	must(t, old.edit("a", "tier: large"))
	whole := field("map[extra:false note:kept reads: tier:large words:two zone:north]", "spec")
	s.remote.awaitStore("a", whole)
	s.local.awaitStore("a", isReady, whole, annotation(api.AnnotationKeptFields, nil))
	contains(t, old.patch(old.stores, "a", "metadata: {annotations: {"+api.AnnotationKeptFields+": null}}"), "would reset fields")

	t.Log("without the agent, the current version is served, and namespaces go")
	cluster.Agents[0].Kill()
	func() {
		defer func() { must(t, cluster.Agents[0].Start(t.Context())) }()
		s.local.hasStore("a", whole)
		other := s.local.in("versions-other")
		other.addNamespace()
		must(t, other.create("b", ""))
		other.hasStore("b", field(-1, "status", "observedGeneration"))
		must(t, other.delete(api.Namespaces, other.namespace))
		other.awaitGone(api.Namespaces, other.namespace)
		must(t, s.local.in(testbed.AgentNamespace).patch(api.Secrets, "krop-agent-webhook", "stringData: {tls.crt: expired}"))
	}()
	t.Log("the definition gets the new certificate")
	old.awaitStore("a", field("two", "spec", "text"))

	versions, _, err := unstructured.NestedSlice(s.removeAlpha().Object, "spec", "versions")
	if err != nil || len(versions) != 1 {
		t.Fatalf("the definition has %d versions, want 1: %v", len(versions), err)
	}
	s.local.hasStore("a", whole)
	s.local.applyOnServer("a", "zone: south", "new")
	s.local.awaitStore("a", isReady, alive(local), field("two", "spec", "words"))
	s.remote.hasStore("a", alive(remote), field("south", "spec", "zone"), field("kept", "spec", "note"))
	s.local.has(api.Secrets, "a-login", alive(secret), func(copied *unstructured.Unstructured) error {
		if owners := copied.GetOwnerReferences(); len(owners) != 1 || owners[0].APIVersion != s.local.stores.GroupVersion().String() {
			return fmt.Errorf("the garbage collector can't find the owner: %v", owners)
		}
		return nil
	})
}

func TestLongAVersionGoesWithoutTheRightOnStoredVersions(t *testing.T) {
	s := own(t, "oldrole")
	printed, err := bed.Kubectl(testbed.Consumer).Run(t.Context(), "krop", "connect", s.name, s.api())
	must(t, err)
	_, err = cluster.Kubectl().Apply(t.Context(), strings.ReplaceAll(printed.Stdout, "customresourcedefinitions/status", "customresourcedefinitions"))
	must(t, err)
	s.awaitBinding("True/Syncing")
	local := s.ready("a", "text: one")
	old := s.moveToV1()
	must(t, field([]string{"v1alpha1", "v1"}, "status", "storedVersions")(s.removeAlpha()))
	old.awaitGone(old.stores, "a")
	s.local.applyOnServer("a", "zone: south", "new")
	s.local.awaitStore("a", isReady, alive(local), field("one", "spec", "words"))
}

// It has a cluster of its own, whose webhook leads to a replica that starts late.
func TestLongAVersionWaitsUntilTheClusterCanConvert(t *testing.T) {
	const name = "closed"
	closed, err := bed.StartCluster(t.Context(), name)
	must(t, err)
	must(t, closed.StartAgent(t.Context(), 1))
	s := own(t, name)
	s.local = side{t, closed.Admin, clientOf(t, closed.Admin), s.local.stores, name}
	s.reconnect(s.api())
	s.awaitBinding("True/Syncing")
	other := s.local.in("closed-other")
	for _, team := range []side{s.local, other} {
		team.addNamespace()
		must(t, team.create("a", "text: one"))
		team.awaitStore("a", isReady)
	}
	local, secret := s.local.hasStore("a"), s.local.has(api.Secrets, "a-login")

	must(t, s.local.delete(webhooks, api.Name))
	old := s.moveToV1()
	syncsAndAwaits := func(what, text string) {
		t.Helper()
		s.awaitBinding("True/Syncing: this cluster gets the other versions of " + s.api() + " once " + what)
		must(t, old.edit("a", "text: "+text))
		old.awaitStore("a", isReady, field(text, "status", "echo"))
	}
	syncsAndAwaits("it has the chart's", "two")
	must(t, closed.InstallChart(t.Context()))
	syncsAndAwaits("its API server can reach", "three")
	must(t, other.delete(api.Namespaces, other.namespace))
	other.awaitGone(api.Namespaces, other.namespace)

	must(t, closed.StartAgent(t.Context(), 0))
	s.local.await(api.Definitions, s.api(), storesOnlyV1)
	contains(t, s.local.prints("get", "crd", s.api(), "-o=jsonpath=<{.spec.versions[*].name}>"), "<v1 v1alpha1>")
	s.local.awaitStore("a", isReady, alive(local), field("three", "spec", "words"))
	s.local.has(api.Secrets, "a-login", alive(secret))
}
