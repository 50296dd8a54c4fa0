package integration

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const lockerBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: lockers}
spec:
  schema: {group: %s, apiVersion: %s, kind: Locker, spec: {place: string}}
  hosts: {namespaces: Isolated}
  resources:
  - id: content
    target: host
    holdsData: true
    deletionPolicy: Orphan
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: "${schema.metadata.namespace}", name: "${schema.metadata.name}"}}`

// TestAProviderSeesWhoHasWhatAlsoAfterATeamHasLeft has one team that leaves while krop is down, so that only the storage knows its path.
func TestAProviderSeesWhoHasWhatAlsoAfterATeamHasLeft(t *testing.T) {
	alone(t)
	leaving := newPlainly(t, "leaving")
	staying := leaving
	staying.consumer = as(t, bed.NewConsumer(t, "staying"))
	provider, host := leaving.provider, leaving.host
	left, stays := leaving.consumer.user.Workspace(), staying.consumer.user.Workspace()
	provider.applies(fmt.Sprintf(lockerBlueprint, bundles.Group, bundles.Version))
	provider.awaitPublished("lockers")
	provider.runsKrop(true, "No instances found.", "instances")
	for place, team := range map[string]plainly{"cellar": leaving, "attic": staying} {
		must(t, bindLayer(t.Context(), team.consumer.user, team.layer("Locker")))
		must(t, team.order("Locker", "default", place, ""))
	}
	staying.consumer.kubectl("label", "locker/a", "cost-center=7")
	lists := func(want string, flags ...string) {
		t.Helper()
		const format = `-o=jsonpath={range .items[*]}{.kind} {.metadata.annotations.kcp\.io/path} {.spec.place};{end}`
		provider.prints(want, append([]string{"krop", "instances", format}, flags...)...)
	}
	lists(fmt.Sprintf("Locker %s cellar;Locker %s attic;", left, stays))
	lists(fmt.Sprintf("Locker %s cellar;", left), "rgd/lockers", "-l", "!cost-center")
	lists("", "--field-selector=metadata.name=other")
	leaving.consumer.runsKrop(false, "", "instances")

	ofLeaving := "-l=" + v1alpha1.LabelIsolatedConsumer + "=" + leaving.consumer.cluster()
	const printsPath = `-o=jsonpath={.items[*].metadata.annotations.krop\.opendefense\.cloud/consumer-path}`
	host.prints(left, "get", "namespaces", ofLeaving, printsPath)

	// Data that is taken back loses its record.
	staying.consumer.kubectl("delete", "locker/a", "--timeout=2m")
	lists(fmt.Sprintf("Locker %s cellar;ReleasedChild %s ;", left, stays))
	must(t, staying.order("Locker", "default", "attic", ""))
	lists(fmt.Sprintf("Locker %s cellar;Locker %s attic;", left, stays))

	must(t, bed.Krop.Stop())
	leaving.consumer.kubectl("delete", "apibindings", "--all", "--timeout=2m")
	ofStaying := "-l=" + v1alpha1.LabelIsolatedConsumer + "=" + staying.consumer.cluster()
	host.kubectl("annotate", "namespaces", ofStaying, v1alpha1.AnnotationConsumerPath+"-") // as an earlier release has made it
	must(t, bed.Krop.Start(t.Context()))
	host.prints(stays, "get", "namespaces", ofStaying, printsPath)
	provider.hears(left, "krop", "orphans")
	provider.hears("ORPHANED", "krop", "instances")

	provider.kubectl("delete", "orphans", "--all", "--timeout=2m")
	lists(fmt.Sprintf("Locker %s attic;ReleasedChild %s ;", stays, left))
	provider.runsKrop(true, "No orphans", "orphans")

	// Deleting a record leaves the data, and deleting the data ends its record.
	child := strings.Fields(provider.kubectl("get", "releasedchildren", "-o=jsonpath={.items[0].spec.child['namespace','name','uid']}"))
	provider.kubectl("delete", "releasedchildren", "--all")
	staying.consumer.kubectl("delete", "locker/a", "--timeout=2m")
	kept := strings.Fields(provider.kubectl("get", "releasedchildren", "-o=jsonpath={.items[0].spec.child['namespace','name']}"))
	host.kubectl("delete", "configmap", "-n", kept[0], kept[1])
	lists("")
	host.prints(child[2], "get", "configmap", "-n", child[0], child[1], "-o=jsonpath={.metadata.uid}")
}
