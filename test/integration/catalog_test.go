package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/client/offerings"
	"go.opendefense.cloud/krop/internal/install/offer"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

const (
	marketGroup = ".market.example.org"
	allUsers    = "system:authenticated"
)

// newMarket is a prepared provider, and the owner of another workspace, who has no right in the provider's.
func newMarket(t *testing.T, name string) (provider, consumer actor) {
	t.Helper()
	return as(t, bed.NewProvider(t, name)), as(t, bed.NewConsumer(t, name+"-user"))
}

// sells publishes a kind, and returns its name for krop bind. schema and resources are in YAML's flow style.
func (a actor) sells(kind, schema, resources string) string {
	a.t.Helper()
	plural := strings.ToLower(kind) + "s"
	eventually(a.t, "publishing "+kind, func() error {
		_, err := bed.Kubectl(a.user).Apply(a.t.Context(), fmt.Sprintf(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %s}
spec: {schema: {group: market.example.org, apiVersion: v1, kind: %s, %s}, resources: [%s]}`, plural, kind, schema, resources))
		return err
	})
	a.awaitPublished(plural)
	return a.user.Workspace() + ":" + plural + marketGroup
}

func marketChild(apiVersion, kind string) string {
	return fmt.Sprintf(`{id: the%s, template: {apiVersion: %s, kind: %[1]s, metadata: {name: "${schema.metadata.name}"}}}`, kind, apiVersion)
}

// soonRunsKrop is runsKrop for what depends on kcp's caches.
func (a actor) soonRunsKrop(succeeds bool, want string, args ...string) {
	a.t.Helper()
	eventually(a.t, fmt.Sprint("krop ", args), func() error {
		output, err := bed.Kubectl(a.user).Run(a.t.Context(), append([]string{"krop"}, args...)...)
		if (err == nil) != succeeds || !strings.Contains(output.Stdout+output.Stderr, want) {
			return fmt.Errorf("%v, want success=%t and %q in\n%s%s", err, succeeds, want, output.Stdout, output.Stderr)
		}
		return nil
	})
}

func TestAnOfferCoversAllBlueprintsAndNothingElse(t *testing.T) {
	t.Parallel()
	provider, consumer := newMarket(t, "market")
	const ldapGroup = "cn=ops/eu,dc=example"
	jams := provider.sells("Jam", "description: A pot of jam.", marketChild("v1", "Secret"))
	provider.kubectl("label", "clusterrole", "jams"+marketGroup+":bind", wire.LabelOffered+"-") // as an earlier release has left it
	provider.applies("apiVersion: apis.kcp.io/v1alpha2\nkind: APIExport\nmetadata: {name: private.example.org}")
	consumer.runsKrop(false, "--offer-to", "catalog", "root:market")

	provider.runsKrop(false, "name of a group", "prepare", "--offer-to=")
	provider.runsKrop(true, "All APIExports here are visible", "prepare", "--offer-to", allUsers)
	buns := provider.sells("Bun", "description: A warm bun.", marketChild("v1", "ConfigMap"))
	consumer.soonRunsKrop(true, "created", "bind", buns, "--dry-run=server")
	provider.kubectl("label", "--overwrite", "clusterrole", "buns"+marketGroup+":bind", wire.LabelOffered+"=false")
	provider.runsKrop(true, offer.BindingName(ldapGroup)+" created", "prepare", "--offer-to", ldapGroup)
	provider.kubectl("krop", "prepare")
	consumer.soonRunsKrop(true, "created", "bind", jams, "--dry-run=server")
	consumer.soonRunsKrop(false, "no permission", "bind", buns, "--dry-run=server")
	consumer.runsKrop(false, "no permission", "bind", "root:market:private.example.org")
	config, err := bed.Config(provider.user)
	must(t, err)
	for _, hidden := range []string{"rgd", "graphrevisions", "apiresourceschemas", "secrets"} {
		if output, _ := bed.Kubectl(consumer.user).Run(t.Context(), "-s", config.Host, "get", hidden); !strings.Contains(output.Stderr, "Forbidden") {
			t.Errorf("the consumer reads %s: %+v", hidden, output)
		}
	}

	want := "NAME KIND BOUND CLAIMS DESCRIPTION " + buns + " Bun false configmaps(own) A warm bun. " + jams + " Jam false secrets(own) A pot of jam."
	if got := consumer.kubectl("krop", "catalog", "root:market"); strings.Join(strings.Fields(got), " ") != want {
		t.Errorf("the catalogue is\n%s", got)
	}
	consumer.runsKrop(false, jams, "catalog", "root:absent", "root:market", "-o=name")
	consumer.runsKrop(true, jams+"\tA pot of jam.\n", "__complete", "bind", "root:market:j")
	provider.kubectl("patch", "rgd/jams", "--type=merge", `-p={"spec": {"schema": {"description": null}}}`)
	consumer.soonRunsKrop(true, `description: ""`, "catalog", "root:market", "-o=yaml")

	provider.kubectl("delete", "clusterrolebinding", offer.BindingName(allUsers))
	consumer.soonRunsKrop(false, "--offer-to", "catalog", "root:market")
}

func TestBindAlsoBindsWhatAnOfferingNeeds(t *testing.T) {
	t.Parallel()
	bakery, consumer := newMarket(t, "bakery")
	dairy := as(t, bed.NewConsumer(t, "dairy"))
	for _, provider := range []actor{dairy, bakery} {
		provider.kubectl("krop", "prepare", "--offer-to", allUsers)
	}
	creams := dairy.sells("Cream", "", marketChild("v1", "Secret"))
	bakery.soonRunsKrop(true, "", "bind", creams)
	fillings := bakery.sells("Filling", "", marketChild("market.example.org/v1", "Cream"))
	cakes := bakery.sells("Cake", "", marketChild("market.example.org/v1", "Filling"))
	hasBindings := func(want string) {
		t.Helper()
		if got := consumer.kubectl("get", "apibindings", "cakes", "creams", "fillings", "--ignore-not-found", "-o=jsonpath={.items[*].metadata.name}"); got != want {
			t.Fatalf("the bindings are %q, want %q", got, want)
		}
	}

	consumer.soonRunsKrop(true, fillings+" needs "+creams+", of another provider", "bind", cakes, "--dry-run=server")
	consumer.runsKrop(false, "Invalid", "bind", cakes, "--yes", "--name=Not_a_name")
	hasBindings("")

	output, err := bed.Kubectl(consumer.user).Run(t.Context(), "krop", "bind", cakes, "-o=name", "--timeout=2m")
	if err != nil || output.Stdout != "apibinding.apis.kcp.io/cakes\n" || !strings.Contains(output.Stderr, cakes+" needs "+fillings) || !strings.Contains(output.Stderr, "--yes") {
		t.Fatalf("in a script: %v, %+v", err, output)
	}
	hasBindings("cakes fillings")

	consumer.runsKrop(true, "keeps the name fillings", "bind", fillings, "--name=mine", "--reject=events", "--timeout=2m")
	answers := func() string { return consumer.kubectl("get", "apibinding/fillings", "-o=jsonpath={.spec}") }
	before := answers()
	consumer.runsKrop(true, "creams created", "bind", cakes, "--yes", "--timeout=2m")
	if after := answers(); after != before || !strings.Contains(after, "Rejected") {
		t.Errorf("the answers were %s, and are %s", before, after)
	}
	consumer.soonRunsKrop(true, "created", "create", "cake", "birthday", "--dry-run=server")
	consumer.runsKrop(true, "is ready", "create", "cake", "birthday", "--wait")
	consumer.get(secrets, "birthday")

	var catalog struct{ Items []offerings.Offering }
	must(t, json.Unmarshal([]byte(consumer.kubectl("krop", "catalog", "root:bakery", "root:dairy", "-o=json")), &catalog))
	if got := catalog.Items; len(got) != 3 || !got[0].Bound || !slices.Equal(got[0].Needs, []string{fillings}) {
		t.Errorf("the catalogue is %+v", got)
	}
	consumer.runsKrop(true, "root:bakery\nroot:dairy\n:", "__complete", "catalog", "")
}

func TestCreateOrdersAnInstanceAndSaysWhyItWaits(t *testing.T) {
	t.Parallel()
	provider, consumer := theOffers(t), newUser(t, "diner")
	soups := provider.sells("Soup", `spec: {recipe: string, bowls: "integer | maximum=9", extras: {herbs: "[]string"}}`,
		`{id: recipe, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.recipe}"}}}`)
	consumer.runsKrop(false, "krop bind", "create", "soup", "lunch")
	consumer.kubectl("krop", "bind", soups, "--timeout=2m")
	consumer.runsKrop(true, "soups\n", "__complete", "create", "so")
	consumer.runsKrop(true, "extras.herbs=", "__complete", "create", "soups", "lunch", "--set", "extras.")

	const want = `apiVersion: market.example.org/v1
kind: Soup
metadata:
  name: lunch
spec:
  bowls: 2
  extras:
    herbs:
    - dill
    - mint
  recipe: "7"
`
	if got := consumer.kubectl("krop", "create", "Soup", "lunch", "--set=recipe=7", "--set=bowls=2", "--set=extras.herbs=dill,mint", "--dry-run=client", "-o=yaml"); got != want {
		t.Errorf("the manifest is\n%s", got)
	}
	consumer.soonRunsKrop(true, "created (server dry run)", "create", "soups.v1"+marketGroup, "lunch", "--set=recipe=7", "--dry-run=server", "--wait")
	consumer.runsKrop(false, "spec.bowls", "create", "soup", "lunch", "--set=bowls=10")
	consumer.runsKrop(false, "unable to match a printer", "create", "soup", "lunch", "--set=recipe=7", "-o=soup")

	consumer.runsKrop(false, "soup/lunch is not ready.\n\n  recipe: ", "create", "soup", "lunch", "--set=recipe=7", "--wait", "--timeout=1s")
	consumer.runsKrop(false, "already exists", "create", "soup", "lunch", "--set=recipe=8")
	consumer.kubectl("create", "namespace", "kitchen")
	consumer.kubectl("create", "configmap", "7", "-n=kitchen")
	consumer.runsKrop(true, "kitchen ACTIVE", "create", "soup", "lunch", "-n=kitchen", "--set=recipe=7", "--wait", "-o=jsonpath={.metadata.namespace} {.status.state}")
}
