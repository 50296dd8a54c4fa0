package composites

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// templatedAPI is a blueprint with one Go template, in which $xr is the composite.
type templatedAPI struct {
	kind, scope, composite, reads string
	// objects have the fields of an object for each key. KEY stands for the annotation with that key.
	objects   map[string]string
	resources []string
}

func (a templatedAPI) blueprint() string {
	var template strings.Builder
	template.WriteString("{{ $xr := .observed.composite.resource }}")
	for key, fields := range a.objects {
		marks := "gotemplating.fn.crossplane.io/composition-resource-name: " + key + ", gotemplating.fn.crossplane.io/ready: 'True'"
		fmt.Fprintf(&template, "\n---\n%s\n", strings.ReplaceAll(fields, "KEY", marks))
	}
	return fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %s}
spec:
  schema: {group: identity.example.org, apiVersion: v1, kind: %s, scope: %s, spec: {selector: object}}
  defaultTarget: host
  hosts: {namespaces: Isolated}
  pipeline:
    composite: %s
    reads: [%s]
    steps:
    - name: render
      function: go-templating
      input: {apiVersion: gotemplating.fn.crossplane.io/v1beta1, kind: GoTemplate, source: Inline, inline: {template: %q}}
  resources: [{%s}]
`, strings.ToLower(a.kind), a.kind, cmp.Or(a.scope, "Namespaced"), cmp.Or(a.composite, "{}"), a.reads,
		template.String(), strings.Join(a.resources, "}, {"))
}

func (a templatedAPI) instance(metadata string) string {
	return fmt.Sprintf("apiVersion: identity.example.org/v1\nkind: %s\nmetadata: {%s}\nspec: {}\n", a.kind, metadata)
}

// ofChild returns a field of the inventory's row for a key.
func (u terminal) ofChild(instance, key, field string) string {
	u.t.Helper()
	value := u.run(fmt.Sprintf("get %s -o jsonpath={.status.composition.resources[?(@.key==%q)].%s}", instance, key, field))
	if value == "" {
		u.t.Fatalf("the child %s has no %s", key, field)
	}
	return value
}

// grantingAPI names a database after the composite, and grants a user access to it.
func grantingAPI(kind string) templatedAPI {
	return templatedAPI{kind: kind, composite: "{kind: X" + kind + ", scope: LegacyCluster}", objects: map[string]string{
		"database": `apiVersion: sql.example.com/v1
kind: Database
metadata: {name: {{ $xr.metadata.name }}, annotations: {KEY}}
spec: {forProvider: {region: north}}`,
		"user": `apiVersion: sql.example.com/v1
kind: User
metadata: {annotations: {KEY}}
spec:
  forProvider: {region: north}
  writeConnectionSecretToRef: {name: {{ $xr.metadata.uid }}, namespace: {{ index $xr.metadata.labels "crossplane.io/claim-namespace" | default "default" }} }`,
		"grant": `apiVersion: sql.example.com/v1
kind: Grant
metadata: {annotations: {KEY}}
spec:
  forProvider:
    region: north
    privilege: read
    userSelector: {matchControllerRef: true}
    databaseSelector: {{ $xr.spec.selector | default (dict "matchControllerRef" true) | toJson }}`,
	}, resources: []string{
		"id: databases, produced: {apiVersion: sql.example.com/v1, kind: Database}",
		"id: users, produced: {apiVersion: sql.example.com/v1, kind: User}",
		"id: grants, produced: {apiVersion: sql.example.com/v1, kind: Grant, after: [databases, users]}",
	}}
}

// grantedDatabase waits until the instance's grant has found its siblings, and returns the name of the database.
func grantedDatabase(consumer, host terminal, instance string) string {
	consumer.t.Helper()
	consumer.ready(instance)
	database, user, grant := consumer.ofChild(instance, "database", "name"), consumer.ofChild(instance, "user", "name"), consumer.ofChild(instance, "grant", "name")
	host.ready("databases.sql.example.com/" + database + " users.sql.example.com/" + user + " grants.sql.example.com/" + grant)
	if got := external(consumer.t, "Grant", grant); got.Database != database || got.User != user {
		consumer.t.Fatalf("the grant of %s on %s is %+v", user, database, got)
	}
	return database
}

func TestTwoConsumersWithOneNameShareNothing(t *testing.T) {
	provider, first, host := scene(t)
	api, second := grantingAPI("Till"), newConsumer(t)
	provider.offer(api.blueprint(), first, second)
	first.apply(api.instance("name: main"))
	kept := grantedDatabase(first, host, "till/main")
	id := external(t, "Database", kept).ID

	second.apply(api.instance("name: main, labels: {crossplane.io/composite: "+kept+"}") + "status: {composition: {composite: {name: " + kept + "}}}")
	dropped := grantedDatabase(second, host, "till/main")
	host.run("get databases.sql.example.com "+dropped+" --show-labels", "crossplane.io/composite="+dropped, "crossplane.io/claim-name=main")
	second.run("delete till main")
	if left := external(t, "Database", kept); left == nil || left.ID != id || external(t, "Database", dropped) != nil {
		t.Errorf("after the deletion of %s, %s is %+v", dropped, kept, left)
	}

	// No child is in the namespace, but a password is.
	namespace := host.run("get databases.sql.example.com " + kept + ` -o jsonpath={.metadata.labels.crossplane\.io/claim-namespace}`)
	host.await("get secrets -n "+namespace, "connection.crossplane.io")
	report, err := bed.Check(t.Context(), "--wait=0") // other tests never let the bed settle
	must(t, err)
	for _, unused := range report.UnusedNamespaces {
		if unused.Name == namespace {
			t.Errorf("krop check calls %s unused", namespace)
		}
	}
}

func TestANestedCompositeHasItsRootsLabelsAndItsOwnSiblings(t *testing.T) {
	provider, consumer, host := nestingScene(t)
	inner, outer := grantingAPI("Wing"), grantingAPI("Manor")
	inner.scope = "Cluster"
	outer.objects["wing"] = "apiVersion: identity.example.org/v1\nkind: Wing\nmetadata: {annotations: {KEY}}\nspec: {selector: {matchControllerRef: true}}"
	outer.resources = append(outer.resources, "id: wings, target: consumer, produced: {apiVersion: identity.example.org/v1, kind: Wing}")
	provider.offer(inner.blueprint(), provider, consumer)
	provider.offer(outer.blueprint(), consumer)
	consumer.apply(outer.instance("name: main"))
	root := grantedDatabase(consumer, host, "manor/main")
	wing := consumer.ofChild("manor/main", "wing", "name")
	if database := grantedDatabase(consumer, host, "wing/"+wing); database != wing {
		t.Errorf("the composite of %s is %s", wing, database)
	}
	namespace := host.run("get databases.sql.example.com " + root + ` -o jsonpath={.metadata.labels.crossplane\.io/claim-namespace}`)
	host.run("get databases.sql.example.com "+wing+" --show-labels", "composite="+root, "claim-name=main,", "claim-namespace="+namespace)
}

func TestTheSecondConsumerOfAChosenNameGetsAConflict(t *testing.T) {
	provider, first, host := scene(t)
	api, second := grantingAPI("Plaque"), newConsumer(t)
	api.objects["database"] = strings.Replace(api.objects["database"], "metadata.name", "spec.claimRef.name", 1)
	provider.offer(api.blueprint(), first, second)
	first.apply(api.instance("name: plaque"))
	host.run("get databases.sql.example.com plaque")
	second.fails(api.instance("name: plaque"), "apply -f -", "Conflict")
}

func noticeAPI(kind string) templatedAPI {
	return templatedAPI{
		kind:      kind,
		objects:   map[string]string{"notice": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: notice, namespace: team-{{ $xr.metadata.name }}, annotations: {KEY}}"},
		resources: []string{"id: maps, produced: {apiVersion: v1, kind: ConfigMap}"},
	}
}

func TestEachTeamFillsTheNamespaceThatItComposes(t *testing.T) {
	provider, first, host := scene(t)
	api, second := noticeAPI("Crew"), newConsumer(t)
	api.scope, api.objects["space"] = "Cluster", "apiVersion: v1\nkind: Namespace\nmetadata: {name: team-{{ $xr.metadata.name }}, annotations: {KEY}}"
	api.resources = append(api.resources, "id: spaces, produced: {apiVersion: v1, kind: Namespace}")
	provider.offer(api.blueprint(), first, second)
	seen := map[string]bool{}
	for _, consumer := range []terminal{first, second} {
		for _, name := range []string{"red", strings.Repeat("blue", 15)} {
			consumer.apply(api.instance("name: " + name))
			consumer.ready("crew/" + name)
			namespace := consumer.ofChild("crew/"+name, "space", "name")
			host.run("get configmap notice -n " + namespace)
			seen[namespace] = true
		}
	}
	if len(seen) != 4 {
		t.Errorf("the namespaces are %v", seen)
	}
}

func TestFunctionsSeeAndSearchTheNamespaceOfTheChildren(t *testing.T) {
	provider, consumer, host := scene(t)
	api := noticeAPI("Lookout")
	api.objects["notice"] += `
data: {seen: '{{ $xr.metadata.namespace }}/{{ len (getExtraResources . "own") }}'}`
	api.objects["wanted"] = `apiVersion: meta.gotemplating.fn.crossplane.io/v1alpha1
kind: ExtraResources
requirements: {own: {apiVersion: v1, kind: ServiceAccount, matchName: lookout, namespace: {{ $xr.metadata.namespace }} }}`
	api.reads, api.resources = "accounts", append(api.resources, "id: accounts, externalRef: {apiVersion: v1, kind: ServiceAccount, metadata: {selector: {}}}")
	provider.offer(api.blueprint(), consumer)
	consumer.apply(api.instance("name: main"))
	consumer.ready("lookout/main")
	namespace := consumer.ofChild("lookout/main", "notice", "namespace")
	host.run("create serviceaccount lookout -n " + namespace)
	host.await("get configmap notice -o jsonpath={.data.seen} -n "+namespace, namespace+"/1")
}

func TestTheManualsCompositeHasAUniqueNameAndAnIsolatedNamespace(t *testing.T) {
	provider, consumer, _ := scene(t)
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(read(t, "../../docs/reference/composites.md"), 2)
	provider.offer(blocks[0][1], consumer)
	consumer.apply(blocks[1][1])
	consumer.ready("signpost/shop")
	if seen := consumer.run("get signpost shop -o jsonpath={.status.seen}"); !regexp.MustCompile(`^XSignpost shop-\w{16}, claimed in krop-default--\w{13}$`).MatchString(seen) {
		t.Errorf("the function sees %s", seen)
	}
}
