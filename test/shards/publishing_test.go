package shards

import (
	"fmt"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// notes is a blueprint that nobody binds, by the name of its field.
const notes = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: notes}
spec:
  schema: {group: example.org, apiVersion: v1, kind: Note, spec: {%s: string}}
  resources:
  - {id: page, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}}}
`

func TestAnAPIIsPublishedWhileAShardHangs(t *testing.T) {
	const provider testbed.User = "publishes-meanwhile"
	s, c := newScene(t), consumer{provider, root, provider}
	s.must(bed.AddUserOn(s.Context(), provider, root))
	publishNotes := func(field string) error {
		_, err := bed.Kubectl(provider).Apply(s.Context(), fmt.Sprintf(notes, field))
		return err
	}
	s.step("meanwhile", func(s scene) {
		bed.Shard(beta).Pause()
		defer bed.Shard(beta).Resume()
		s.must(offer(s.Context(), provider, root, c))
		s.order(c, "shop")
		s.kubectl(provider, "wait", "rgd/projects", "--for=condition=Serving", "--timeout="+patience.String())
		s.must(mentions(s.kubectl(provider, "get", "cachedresourceendpointslice", export, "-o=yaml"), bed.Shard(beta).VirtualWorkspaceURL()))
		s.must(publishNotes("text"))
		s.must(mentions(fmt.Sprint(publishNotes("breaking")), "ServiceUnavailable", `shard "beta" does not answer`))
	})
	s.awaitNoneNamed()
	s.must(publishNotes("breaking"))
}
