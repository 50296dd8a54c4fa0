package agent

import (
	"strings"
	"testing"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// reconnect runs krop connect with only these arguments, applies its output, and runs the commands that it asks for. It returns its notes.
func (s *scene) reconnect(args ...string) string {
	s.t.Helper()
	printed, err := s.remote.kubectl(append([]string{"krop", "connect", s.name}, args...)...)
	must(s.t, err)
	kubectl := bed.Kubectl(s.local.user)
	applied, err := kubectl.Apply(s.t.Context(), printed.Stdout)
	must(s.t, err)
	s.t.Logf("krop connect %v\n%s%s", args, printed.Stderr, applied.Stdout)
	for line := range strings.Lines(printed.Stderr) {
		if command, is := strings.CutPrefix(line, "  kubectl "); is {
			_, err := kubectl.Run(s.t.Context(), strings.Fields(command)...)
			must(s.t, err)
		}
	}
	return printed.Stderr
}

func TestConnectingAgainTakesAwayOnlyWhatItIsAskedTo(t *testing.T) {
	const other = "stores.again-other.example.org"
	must(t, offer(t.Context(), "again-other", "stores"))
	s := own(t, "again")
	s.reconnect(s.api(), "--namespaces=again", "--send=secret/password", "--adopt")
	first := s.local.await(api.Bindings, s.name, isReady)
	s.ready("a", "")

	contains(t, s.reconnect(), "Kept: api/"+s.api()+", namespace/again, secret/password, --adopt.")
	s.local.has(api.Bindings, s.name, field(first.Object["spec"], "spec"))
	s.local.lacks(api.ClusterBindings, s.name)
	contains(t, s.reconnect(other), "Added: api/"+other)
	contains(t, s.local.await(api.Bindings, s.name, isReady).Object["spec"], s.api(), other, "password", "Adopt")

	contains(t, s.reconnect("--drop=api/"+s.api()+",secret/password", "--adopt=false"), "Dropped: api/"+s.api()+", secret/password, --adopt.")
	s.local.awaitStore("a", condition("Ready", "False/NotBound"))
	s.remote.hasStore("a", field(nil, "metadata", "deletionTimestamp"))
	must(t, s.local.delete(s.local.stores, "a"))
	s.local.awaitGone(s.local.stores, "a")
	s.remote.lacks(s.remote.stores, "a")
	must(t, s.local.delete(api.Definitions, s.api()))
	s.local.awaitGone(api.Definitions, s.api())

	s.reconnect("--revoke=" + s.api())
	roles := s.local.prints("get", "clusterroles,clusterrolebindings", "-l="+api.AnnotationConnection+"="+s.name, "-o=name")
	if strings.Contains(roles, s.api()) || !strings.Contains(roles, other) {
		t.Errorf("want the roles of %s only, have:\n%s", other, roles)
	}

	// An earlier release has left no record.
	s.remote.prints("annotate", "clusterrole", "krop-agent:"+s.name, api.Prefix+"options-")
	contains(t, s.reconnect("--namespaces=again"), "Warning: an earlier release", "Kept: api/"+other+".", "Added: namespace/again.")

	s.local.prints("delete", "bindings.krop.opendefense.cloud", s.name)
	deleted, err := cluster.Kubectl().Run(t.Context(), "delete", "clusterroles,clusterrolebindings,roles,rolebindings", "--all-namespaces",
		"-l="+api.AnnotationConnection+"="+s.name, "-o=name", "--dry-run=server")
	must(t, err)
	contains(t, deleted.Stdout, "/krop-agent:again:"+other, "\nrolebinding.rbac.authorization.k8s.io/krop-agent:again")
}

// TestLongANamespaceWithoutRightsStopsOnlyItself has a cluster of its own, since any ClusterBinding comes with rights in all namespaces.
func TestLongANamespaceWithoutRightsStopsOnlyItself(t *testing.T) {
	const name = "teams"
	teams, err := bed.StartCluster(t.Context(), name)
	must(t, err)
	must(t, teams.StartAgent(t.Context(), 0))
	s := own(t, name)
	s.local = side{t, teams.Admin, clientOf(t, teams.Admin), s.local.stores, "teams-a"}
	a, b, c := s.local, s.local.in("teams-b"), s.local.in("teams-c")
	s.reconnect(s.api())
	s.awaitBinding("True/Syncing")
	for _, team := range []side{a, b, c} {
		team.addNamespace()
		must(t, team.create("db", ""))
		team.awaitStore("db", isReady)
	}
	s.reconnect("--namespaces=teams-a,teams-b")
	c.awaitStore("db", condition("Ready", "False/NotBound"))
	isDenied := func(team side) {
		t.Helper()
		team.await(api.Bindings, name, condition("Ready", "False/Forbidden: the agent lacks its rights in this namespace"))
		team.awaitStore("db", condition("Ready", "False/Forbidden"))
	}
	syncs := func(team side, text string) {
		t.Helper()
		must(t, team.edit("db", "text: "+text))
		team.awaitStore("db", isReady, field(text, "status", "echo"))
		team.await(api.Bindings, name, isReady)
	}
	syncs(b, "one")

	b.prints("delete", "rolebinding", "krop-agent:"+name)
	isDenied(b)
	syncs(a, "one")

	// A new Binding and a new schema each make the agent open all watches again.
	must(t, c.add(api.Bindings, binding("Binding", name, name, s.api(), "")))
	isDenied(c)
	must(t, bed.Apply(t.Context(), testbed.Provider, strings.Replace(blueprint(name, "stores"), "      note: string\n", "      note: string\n      colour: string\n", 1)))
	a.await(api.Definitions, s.api(), field(2, "metadata", "generation"))
	syncs(a, "two")
	must(t, c.delete(c.stores, "db"))
	c.awaitGone(c.stores, "db")
	s.remote.in(c.namespace).lacks(s.remote.stores, "db")

	must(t, b.delete(api.Secrets, "db-login"))
	s.reconnect()
	b.await(api.Secrets, "db-login")
	syncs(b, "two")
	must(t, b.delete(api.Secrets, "db-login"))
	b.await(api.Secrets, "db-login")

	s.reconnect("--drop=namespace/teams-b")
	b.awaitStore("db", condition("Ready", "False/NotBound"))
	s.reconnect("--all-namespaces")
	a.lacks(api.Bindings, name)
	b.awaitStore("db", isReady)
}
