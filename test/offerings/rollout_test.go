package offerings

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// sites are ready while any Pod runs. The parameters are spec.rollout, the image's tag and the nodeSelector.
const sites = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: staged-sites}
spec:
  rollout: %s
  schema: {group: staged.example.org, apiVersion: v1alpha1, kind: Site}
  resources:
  - id: web
    target: host
    readyWhen: ["${web.status.availableReplicas > 0}"]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: default, name: site}
      spec:
        selector: {matchLabels: {site: "${web.metadata.name}"}}
        template:
          metadata: {labels: {site: "${web.metadata.name}"}}
          spec: {containers: [{name: web, image: "example.org/web:%d"}], nodeSelector: %s}
`

func TestARolloutWaitsForWorkloadsAndRepairsAllBrokenOnesAtOnce(t *testing.T) {
	t.Parallel()
	s := newScene(t, "staged")
	publish := func(rollout string, tag int, nodes string) {
		t.Helper()
		_, err := bed.Kubectl(testbed.Provider).Apply(t.Context(), fmt.Sprintf(sites, rollout, tag, nodes))
		must(t, err)
	}
	expect := func(revision string, instances int, message string) {
		t.Helper()
		poll.Within(patience).Contains(t, message, func() string {
			return fmt.Sprint(bed.Kubectl(testbed.Provider).Run(t.Context(), "get", "rgd/staged-sites", "-o=jsonpath={.status.rollout.message}"))
		})
		eventually(t, func() error {
			got, err := bed.Kubectl(testbed.Consumer).Run(t.Context(), "get", "sites."+s.group(), "-n", s.name, "-o=jsonpath={..graphRevision}")
			if err == nil && strings.Count(got.Stdout, revision) != instances {
				return fmt.Errorf("the revisions are %s, want %s %d times", got.Stdout, revision, instances)
			}
			return err
		})
	}
	publish("{}", 1, "{}")
	must(t, bed.Bind(t.Context(), testbed.Consumer, testbed.Provider, "staged-sites", "--name=staged-sites"))
	for _, name := range []string{"a", "b", "c"} {
		_, err := bed.Kubectl(testbed.Consumer).Apply(t.Context(), "apiVersion: staged.example.org/v1alpha1\nkind: Site\nmetadata: {namespace: staged, name: "+name+"}")
		must(t, err)
	}
	s.kubectl(testbed.Consumer, "wait", "--for=condition=Ready", "sites."+s.group(), "-n", s.name, "--all")

	publish("{steps: [2]}", 2, "{disk: none}")
	expect("2", 2, `resource "web" has not finished its own rollout`)

	publish("{minReadySeconds: 3600}", 3, "{}")
	expect("3", 2, "waiting for 1 of 1 instances in this step to stay ready for 3600s")

	publish("{minReadySeconds: 2}", 3, "{}")
	expect("3", 3, "all instances have revision 3")
}
