package hosts

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// shortMemories is longer than krop remembers a namespace, its quotas and its setup.
const shortMemories = 65 * time.Second

// platform has a test bed of its own, since it counts all calls of krop, and restarts it.
type platform struct {
	*testing.T
	bed                                 *fixture.Bed
	provider, consumer, neighbour, host actor
}

func TestAPlatformsOrdersTakeFewRequestsAndItsTenantsPayForTheirMemory(t *testing.T) {
	t.Parallel()
	own := fixture.Start(t, testbed.Options{Workloads: true, KropFlags: []string{"--resync=1000h"}})
	as := func(user testbed.User) actor { return actor(own.Kubeconfig(user)) }
	p := platform{t, own, as(testbed.Provider), as(testbed.Consumer), as(testbed.Consumer2), as(testbed.Host)}
	p.offerSites()
	p.countRequests()
	p.fillAWorkspace()
}

func (p platform) offer(name, blueprint string, consumers ...testbed.User) {
	p.Helper()
	p.provider.apply(p.T, blueprint)
	for _, user := range consumers {
		must(p.T, p.bed.Bind(p.Context(), user, testbed.Provider, name))
	}
}

func site(name string) string {
	return fmt.Sprintf("{apiVersion: services.example.org/v1alpha1, kind: Site, metadata: {name: %[1]s}, spec: {image: nginx, subdomain: %[1]s}}", name)
}

// offerSites offers examples/site without objects for the namespace, and with a further one and a status that shows a change of the Ingress.
func (p platform) offerSites() {
	var others strings.Builder
	for i := range 110 {
		fmt.Fprintf(&others, "---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: o%[1]d}, spec: {rules: [{host: o%[1]d.example.org}]}}\n", i)
	}
	_, err := p.host.try(p.Context(), others.String(), "kubectl create --validate=false -f -")
	must(p.T, err)
	example, err := os.ReadFile("../../examples/site/blueprint.yaml")
	must(p.T, err)
	p.offer("sites", regexp.MustCompile(`(?s)  hosts:\n.*?(  defaultTarget:)`).ReplaceAllString(string(example), "$1"), testbed.Consumer)
	fenced := strings.NewReplacer("name: sites", "name: shops", "kind: Site", "kind: Shop",
		"      url: ${address", "      at: ${ingress.?status.?loadBalancer.?ingress.orValue([]).size()}\n      url: ${address",
		"    namespaceObjects:\n", "    namespaceObjects:\n    - "+houseRules("a: b")+"\n")
	p.offer("shops", fenced.Replace(string(example)), testbed.Consumer2)
	p.consumer.apply(p.T, "---\n"+site("first"))
	p.neighbour.apply(p.T, "---\n"+strings.Replace(site("shop"), "Site", "Shop", 1))
	p.consumer.run(p.T, "kubectl wait --for=condition=Ready site/first --timeout=2m")
	p.neighbour.run(p.T, "kubectl wait --for=condition=Ready shop/shop --timeout=2m")
}

func (p platform) calls(suffix string) int {
	p.Helper()
	sum := 0.0
	for _, code := range []string{"ok", "403", "404", "409"} {
		count, err := p.bed.KropMetric(p.Context(), `krop_plane_calls_total{code="`+code+`"`+suffix)
		must(p.T, err)
		sum += count
	}
	return int(sum)
}

func (p platform) countRequests() {
	time.Sleep(shortMemories)
	const onHost = `,target="host"`
	before := p.calls(onHost)
	p.host.run(p.T, `kubectl get ingress -A --no-headers | awk '$2 ~ /^shop/ {print "-n", $1, $2}' |
		xargs kubectl patch ingress --subresource=status --type=merge -p '{"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}}'`)
	p.neighbour.await(p.T, "[1]", "kubectl get shop/shop -o jsonpath='[{.status.at}]'")
	if got := p.calls(onHost) - before; got != 0 {
		p.Errorf("a change of a child's status has taken %d requests to the host, want none", got)
	}

	// On a busy machine, each second of an order costs another look at the host's identity and at the namespace.
	before, began := p.calls(""), time.Now()
	_, err := p.consumer.try(p.Context(), "---\n"+site("later"), "kubectl create --validate=false -f -")
	must(p.T, err)
	got, allowed := p.calls("")-before, 11+2*int(time.Since(began)/time.Second)
	p.Logf("a later Site has taken %d requests", got)
	if got > allowed {
		p.Errorf("want at most %d", allowed)
	}
}

const (
	rosters = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: rosters}
spec:
  schema:
    group: example.org
    apiVersion: v1
    kind: Roster
    spec: {note: string}
    status: {members: '${names.data.all.split(",").map(name, {"name": name})}', edition: '${"EDITION of " + schema.metadata.name}'}
  resources:
  - {id: names, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: names}}}
`
	roster = "---\n{apiVersion: example.org/v1, kind: Roster, metadata: {name: all}}"
)

// fillAWorkspace gives the consumer and the provider the least budget, and leaves the neighbour the usual one.
func (p platform) fillAWorkspace() {
	var small []string
	for _, user := range []testbed.User{testbed.Consumer, testbed.Provider} {
		id, err := p.bed.Cluster(p.Context(), user)
		must(p.T, err)
		small = append(small, "--max-memory-of-workspace="+id+"=1048576")
	}
	p.offer("rosters", rosters, testbed.Consumer, testbed.Consumer2)
	large := strings.NewReplacer("rosters", "larges", "Roster", "Large").Replace(rosters) +
		"  - id: large\n    template:\n      apiVersion: v1\n      kind: ConfigMap\n      metadata: {name: large}\n      data:\n"
	for i := range 500 {
		large += fmt.Sprintf("        k%[1]d: ${schema.spec.note + '%[1]d'}\n", i)
	}
	p.provider.apply(p.T, large)
	p.provider.apply(p.T, strings.Replace(rosters, "EDITION", "edition", 1))
	must(p.T, p.bed.Krop.Stop())
	must(p.T, p.bed.Krop.Start(p.Context(), testbed.WithFlags(small...)))

	const setNames = "kubectl create configmap names --from-literal=all=$(seq -s, %d) --dry-run=client -o yaml | kubectl apply --server-side -f -"
	const outdated = `kubectl get roster/all -o jsonpath='[{.status.conditions[?(@.type=="StatusOutdated")].reason}] {.status.state} {.status.members[-1].name}.'`
	for _, each := range []actor{p.consumer, p.neighbour} {
		each.run(p.T, setNames, 2)
		poll.Within(patience).Passes(p.T, "krop serves again", func() error {
			_, err := each.try(p.Context(), roster, "kubectl apply -f -")
			return err
		})
		each.run(p.T, setNames, 4000)
	}
	p.consumer.await(p.T, "[OverBudget] ACTIVE 2.", "%s", outdated)
	p.neighbour.await(p.T, "[] ACTIVE 4000.", "%s", outdated)
	contains(p.T, p.consumer.run(p.T, "krop why roster/all"), "StatusOutdated", "--max-memory-per-workspace")
	p.consumer.run(p.T, setNames, 3)
	p.consumer.await(p.T, "[] ACTIVE 3.", "%s", outdated)

	p.provider.fails(p.T, strings.NewReplacer("rosters", "more", "Roster", "More").Replace(rosters), "kubectl apply -f -", "over budget", "1.0 MiB")
	p.provider.run(p.T, "krop rollback rgd/rosters --to=1")
	p.neighbour.await(p.T, "EDITION", "kubectl get roster/all -o jsonpath='{.status.edition}'")
}
