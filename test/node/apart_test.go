package node

import (
	"fmt"
	"strings"
	"testing"
)

// finder shows the names of the Secrets that one reference finds.
const finder = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %[1]ss}
spec:
  schema: {group: example.org, apiVersion: v1, kind: %[2]s, spec: {note: string}, status: {found: "${string(logins.size())}"}}
  resources:
  - {id: logins, target: host, externalRef: {apiVersion: v1, kind: Secret, metadata: {%[3]s}}}
`

func TestASecondProviderAndASecondConsumerReachNothingOfTheFirst(t *testing.T) {
	site := sharedSite(t)
	first, second := site.newTenants(), site.newTenants()
	needCloudNativePG(t)
	first.offer(read(t, "examples/postgres/blueprint.yaml"), databases)
	first.order("examples/postgres/shop.yaml", "shop")
	first.awaitRouteToDatabase("shop-postgres")
	first.consumer.run(writeRow("shop"))
	isolated := strings.TrimPrefix(first.inNamespaceOf("shop"), "-n ")

	// The second consumer orders the same name from the first provider.
	second.consumer.run("krop bind", first.providerPath+":"+databases, timeout)
	t.Cleanup(func() { second.consumer.run("kubectl delete --all", databases, timeout) })
	second.order("examples/postgres/shop.yaml", "shop")
	if second.inNamespaceOf("shop") == "-n "+isolated || second.secretValue("shop-postgres", "password") == first.secretValue("shop-postgres", "password") {
		t.Error("both consumers have one namespace or one password")
	}

	// The second provider looks into the first one's namespace, into krop's, and everywhere.
	for kind, c := range map[string]struct{ metadata, want string }{
		"Neighbour": {"namespace: " + isolated + ", selector: {}", "belongs to another consumer"},
		"System":    {"namespace: " + site.namespace + ", selector: {}", "is not open to the provider " + second.providerPath},
		"Anything":  {"selector: {}", "is not open to the provider " + second.providerPath},
		"Login":     {"selector: {matchLabels: {cnpg.io/cluster: shop-db}}", "found 0"},
	} {
		name := strings.ToLower(kind)
		second.offer(fmt.Sprintf(finder, name, kind, c.metadata), name+"s.example.org")
		order := second.consumer.with(fmt.Sprintf("---\n{apiVersion: example.org/v1, kind: %s, metadata: {name: one}, spec: {}}", kind))
		if got := order.run("kubectl create -f - -o 'jsonpath=found {.status.found}' 2>&1 || true"); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.metadata, got, c.want)
		}
	}
	first.expectRow("shop")
}
