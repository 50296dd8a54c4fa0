package shards

import (
	"os"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// teamDatabases stands for the example's, since these tests have no host.
const teamDatabases = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: teamdatabases}
spec:
  schema: {group: teams.example.org, apiVersion: v1alpha1, kind: TeamDatabase, spec: {size: string}}
  resources:
  - {id: disk, target: provider, holdsData: true, template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: disk, labels: {disk: team}}}}
`

func TestATeamsWorkspaceOnAnotherShardIsFilledAndFollowsAnEdit(t *testing.T) {
	const provider testbed.User = "team-provider"
	s, org := newScene(t), consumer{"team-org", root, provider}
	s.must(offer(s.Context(), provider, root, org))
	ownWords := strings.NewReplacer("root:provider", provider.Workspace(), "[consumer]", "["+string(org.user)+"]",
		"        type: {name: furnished", "        location: {selector: {matchLabels: {name: "+beta+"}}}\n        type: {name: furnished")
	file := func(name string) string {
		text, err := os.ReadFile("../../examples/team/" + name)
		s.must(err)
		return ownWords.Replace(string(text))
	}
	apply := func(user testbed.User, manifests string) {
		s.eventually(func() error {
			_, err := bed.Kubectl(user).Apply(s.Context(), manifests)
			return err
		})
	}
	for _, manifests := range []string{teamDatabases, file("baselines.yaml"), file("type.yaml"), file("teams.yaml")} {
		s.must(bed.Offer(s.Context(), provider, manifests))
	}
	s.must(org.bind(s.Context(), "teams.teams.example.org"))
	order := func() {
		apply(org.user, file("shop.yaml"))
		s.kubectl(org.user, "wait", "--for=condition=Ready", "team/shop", "--timeout=3m")
	}
	order()
	s.must(mentions(s.kubectl(org.user, "get", "workspace/shop", `-o=jsonpath={.metadata.annotations.core\.kcp\.io/shard}`), beta))
	server := "--server=" + s.kubectl(org.user, "get", "team/shop", "-o=jsonpath={.status.url}")
	inside := func(args ...string) { s.kubectl(org.user, append(args, server, "-n=apps")...) }
	disks := func() string { return s.kubectl(provider, "get", "configmaps", "-l=disk", "-o=name") }
	inside("get", "quota/team", "teamdatabase/main")

	apply(provider, strings.Replace(file("baselines.yaml"), "        hard:\n", "        hard:\n          count/configmaps: \"50\"\n", 1))
	inside("wait", "quota/team", "--for=jsonpath={.spec.hard.count/configmaps}=50", "--timeout=90s")

	// kcp would delete the Workspace with the binding that owns it.
	inside("annotate", "teamdatabase/main", "krop.opendefense.cloud/deletion-protection=true")
	hasNoOwner := func() error {
		return mentions("["+s.kubectl(org.user, "get", "workspace/shop", "-o=jsonpath={.metadata.ownerReferences}")+"]", "[]")
	}
	s.eventually(hasNoOwner)
	s.kubectl(org.user, "delete", "team/shop", "--timeout=90s")
	s.must(mentions(disks(), "configmap/disk"))

	order()
	s.must(hasNoOwner())
	inside("annotate", "teamdatabase/main", "krop.opendefense.cloud/deletion-protection-")
	s.kubectl(org.user, "delete", "team/shop", "--timeout=3m")
	s.eventually(func() error { return mentions("["+disks()+"]", "[]") })
}
