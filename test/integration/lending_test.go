package integration

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/poll"
)

const (
	needBlueprint = `apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: needs}
spec:
  schema: {group: lending.example.org, apiVersion: v1, kind: Need, scope: Cluster, spec: {export: string, note: string}}
  resources:
  - id: binding
    target: provider
    updatePolicy: Replace
    template:
      apiVersion: apis.kcp.io/v1alpha2
      kind: APIBinding
      metadata: {name: "${schema.metadata.name}", annotations: {note: "${schema.spec.note}"}}
      spec: {reference: {export: {path: %q, name: "${schema.spec.export}"}}}
`
	needInstance = "apiVersion: lending.example.org/v1\nkind: Need\nmetadata: {name: %s}\nspec: {export: %s, note: %s}\n"
	storesRole   = `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: stores}
rules: [{apiGroups: [apis.kcp.io], resources: [apiexports], resourceNames: [stores], verbs: [bind]}]
`
)

func TestAChildBindsAnotherProvidersAPIOnlyWithItsGrant(t *testing.T) {
	t.Parallel()
	owner, author := newProvider(t, "lending-owner"), newProvider(t, "lending-author")
	consumer := as(t, bed.NewConsumer(t, "lending", author.user))
	for _, name := range []string{"stores", "vaults"} {
		owner.applies("apiVersion: apis.kcp.io/v1alpha2\nkind: APIExport\nmetadata: {name: " + name + "}")
	}
	owner.applies(storesRole)
	author.kubectl("create", "clusterrole", "bindings", "--verb=*", "--resource=apibindings.apis.kcp.io")
	author.kubectl("create", "clusterrolebinding", "bindings", "--clusterrole=bindings", "--user=krop")
	must(t, bed.Offer(t.Context(), author.user, fmt.Sprintf(needBlueprint, owner.user.Workspace()), consumer.user))
	need := func(name, export, note string) string { return fmt.Sprintf(needInstance, name, export, note) }
	const refusal = "is not offered to this provider"
	group := "system:cluster:" + author.cluster()
	consumer.submits(need("one", "stores", "first"), false, refusal, group)

	owner.kubectl("create", "clusterrolebinding", "author", "--clusterrole=stores", "--group="+group)
	eventually(t, "the grant works", func() error { return consumer.tryApply(need("one", "stores", "first")) })
	consumer.kubectl("wait", "--for=condition=Ready", "need/one", "--timeout=1m")
	child := func(field string) string {
		return author.kubectl("get", "apibindings", "--selector=krop.opendefense.cloud/instance-uid", "-o=jsonpath={.items[*].metadata."+field+"}")
	}
	uid := child("uid")
	consumer.submits(need("one", "vaults", "first"), false, refusal)

	owner.kubectl("delete", "clusterrolebinding/author")
	eventually(t, "the grant is revoked", func() error {
		answer := fmt.Sprint(consumer.tryApply(need("two", "stores", "first"), "--dry-run=server"))
		return poll.Want(strings.Contains(answer, refusal), answer)
	})
	consumer.applies(need("one", "stores", "second"))
	eventually(t, "the child is updated", func() error { return poll.Want(child("annotations.note") == "second", "it has the first note") })
	if got := child("uid"); got != uid {
		t.Errorf("the child had the UID %s, and has %q", uid, got)
	}
	report, err := bed.Check(t.Context(), "--wait=0")
	must(t, err)
	wantTexts(t, report.String(), "missing grant: apibindings.apis.kcp.io "+child("name"), group)
	consumer.kubectl("delete", "need/one", "--timeout=1m")
}
