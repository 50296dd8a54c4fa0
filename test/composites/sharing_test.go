package composites

import (
	"fmt"
	"strings"
	"testing"
)

const (
	sharingRefusal    = "is in use by another consumer"
	externalNameField = `metadata.annotations["crossplane.io/external-name"] `
)

// sharingTemplate has a namespaced managed resource, whose name is the same in each consumer's namespace.
const sharingTemplate = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: GROUP}
spec:
  rollout: {minReadySeconds: 0}
  schema: {group: GROUP.example.org, apiVersion: v1, kind: Ledger, spec: {region: string | default="north", note: string | default="none"}}
  hosts: {namespaces: Isolated}
  resources:
  - id: db
    target: host
    shared: false
    readyWhen: ["${db.status.atProvider.id != ''}"]
    template:
      apiVersion: sql.m.example.com/v1
      kind: Database
      metadata: {name: "${schema.metadata.name}"}
      spec: {forProvider: {region: "${schema.spec.region}", comment: "${schema.spec.note}"}}
`

func sharingLedger(group, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: %[1]s.example.org/v1, kind: Ledger, metadata: {name: %[1]s}, spec: {%s}}", group, spec)
}

func TestASecondConsumerGetsADatabasesNameOnlyWhenItIsFree(t *testing.T) {
	provider, first, _ := scene(t)
	second, ledger := newConsumer(t), sharingLedger("namesakes", "")
	provider.offer(strings.ReplaceAll(sharingTemplate, "GROUP", "namesakes"), first, second)
	first.apply(ledger)
	second.fails(ledger, "apply -f -", "(Conflict)", `"namesakes" in metadata.name `+sharingRefusal)
	second.pipe(sharingLedger("namesakes", "region: south"), "apply --dry-run=server -f -")
	first.ready("ledger/namesakes")
	first.run("delete --timeout=2m ledger namesakes")
	second.apply(ledger)
	second.ready("ledger/namesakes")
}

func TestOnlyTheLastOfTheConsumersWhoShareADatabaseDeletesIt(t *testing.T) {
	t.Parallel()
	for name, replacements := range map[string][]string{
		"sharers": nil,
		"cluster-sharers": {
			"sql.m.", "sql.", `{name: "${schema.metadata.name}"}`, `{name: db, annotations: {crossplane.io/external-name: "${schema.metadata.name}"}}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			provider, first, _ := scene(t)
			second, blueprint := newConsumer(t), strings.NewReplacer(append(replacements, "GROUP", name)...).Replace(sharingTemplate)
			provider.offer(strings.Replace(blueprint, "shared: false", "shared: true", 1), first, second)
			for _, consumer := range []terminal{first, second} {
				consumer.apply(sharingLedger(name, ""))
				consumer.ready("ledger/" + name)
			}
			id := external(t, "Database", name).ID

			provider.offer(blueprint)
			for _, consumer := range []terminal{first, second} {
				consumer.await("get ledger "+name+" -o jsonpath={.status.composition.graphRevision}", "2")
			}
			for _, consumer := range []terminal{first, second} {
				consumer.apply(sharingLedger(name, "note: writable"))
			}
			second.await("get ledger "+name+" -o yaml", "type: ExternalObjectShared")

			second.run("delete --timeout=2m ledger " + name)
			if got := external(t, "Database", name); got == nil || got.ID != id {
				t.Fatalf("the first consumer's database %s is now %+v", id, got)
			}
			second.fails(sharingLedger(name, ""), "apply -f -", sharingRefusal)
			first.run("delete --timeout=2m ledger " + name)
			if left := external(t, "Database", name); left != nil {
				t.Errorf("the database is left: %+v", left)
			}
		})
	}
}

// sharingPipeline passes on what consumers write. A Deployment refers to Secrets as a managed resource with a password does.
const sharingPipeline = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: choosers}
spec:
  schema:
    group: choosers.example.org
    apiVersion: v1
    kind: Ledger
    spec: {user: string, writes: string, into: string | default="default", reads: string | default="choosers-public", more: integer | default=0}
  hosts: {namespaces: Isolated}
  resources:
  - {id: users, target: host, produced: {apiVersion: sql.example.com/v1, kind: User}}
  - {id: apps, target: host, produced: {apiVersion: apps/v1, kind: Deployment, namespace: default}}
  pipeline:
    composite: {scope: LegacyCluster, kind: XLedger}
    steps:
    - name: text
      function: go-templating
      input:
        apiVersion: gotemplating.fn.crossplane.io/v1beta1
        kind: GoTemplate
        source: Inline
        inline:
          template: |
            {{ $spec := .observed.composite.resource.spec }}
            apiVersion: sql.example.com/v1
            kind: User
            metadata:
              annotations: { {{ setResourceNameAnnotation "user" }}, crossplane.io/external-name: {{ $spec.user }} }
            spec:
              forProvider: {region: north}
              writeConnectionSecretToRef: {namespace: {{ $spec.into }}, name: {{ $spec.writes }} }
            ---
            apiVersion: apps/v1
            kind: Deployment
            metadata:
              annotations: { {{ setResourceNameAnnotation "app" }} }
            spec:
              replicas: 0
              selector: {matchLabels: {app: {{ $spec.writes }} }}
              template:
                metadata: {labels: {app: {{ $spec.writes }} }}
                spec: {containers: [{name: app, image: app, envFrom: [{{ range until (int $spec.more) }}{secretRef: {name: more-{{ . }} }}, {{ end }}{secretRef: {name: {{ $spec.reads }} }}]}]}
`

func TestAProducedChildNamesNothingOfAnotherConsumer(t *testing.T) {
	provider, first, host := scene(t)
	second := newConsumer(t)
	provider.offer(sharingPipeline, first, second)
	host.run("create secret generic choosers-public")
	first.apply(sharingLedger("choosers", "user: choosers-a, writes: choosers-a"))
	host.await("get secret choosers-a -o name", "secret/choosers-a")
	const others = "krop-default--abcdefghijklm"
	for spec, what := range map[string]string{
		"user: choosers-a, writes: choosers-b":                    `"choosers-a" in ` + externalNameField,
		"user: choosers-b, writes: choosers-a":                    `Secret "choosers-a" `,
		"user: choosers-b, writes: choosers-b, reads: choosers-a": `Secret "choosers-a" `,
		"user: choosers-b, writes: choosers-b, into: " + others:   `namespace "` + others + `" `,
	} {
		second.fails(sharingLedger("choosers", spec), "apply -f -", "(Conflict)", what+sharingRefusal)
	}
	second.fails(sharingLedger("choosers", "user: choosers-b, writes: choosers-b, more: 100"), "apply -f -", "Refer to fewer Secrets")
	second.apply(sharingLedger("choosers", "user: choosers-b, writes: choosers-b, reads: choosers-b"))
	second.fails(sharingLedger("choosers", "user: choosers-a, writes: choosers-b"), "apply -f -", "(AlreadyExists)", sharingRefusal)
}

// The ConfigMap stands for a kind that has no policy to keep its data.
const markedTemplate = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: marked}
spec:
  schema: {group: marked.example.org, apiVersion: v1, kind: Ledger, spec: {note: string}}
  resources:
  - id: db
    target: host
    shared: true
    unique: []
    outsideData: {names: [data.database]}
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.metadata.name}"}, data: {database: "${schema.spec.note}-db"}}
`

func TestOutsideDataOutlastsASharerAnEditAndItsInstance(t *testing.T) {
	provider, first, _ := scene(t)
	second, ledger := newConsumer(t), sharingLedger("marked", "note: marked")
	provider.offer(markedTemplate, first, second)
	first.apply(ledger)
	first.apply(strings.Replace(ledger, "name: marked", "name: staging", 1))
	provider.fails(strings.Replace(markedTemplate, "-db", "-new", 1), "apply -f -", `from "marked-db" to "marked-new"`, "allow-data-loss")

	first.run("delete --timeout=2m ledger staging")
	provider.await("get orphans -o jsonpath={.items[*].spec.kept}", "SharesData")
	provider.fails("", "delete orphans --all", "names the same data")

	first.apply(sharingLedger("marked", "note: renamed"))
	provider.await("get orphans -o jsonpath={.items[*].spec.name.value}", "marked-db")
	first.run("delete --timeout=2m ledger marked")
	wanted := sharingLedger("marked", "note: renamed")
	second.fails(wanted, "apply -f -", "ask the provider")
	provider.await("get orphans -o jsonpath={.items[*].spec.name.value}", "renamed-db")
	provider.run("delete --timeout=2m orphan " + provider.run(`get orphans -o jsonpath={.items[?(@.spec.name.value=="renamed-db")].metadata.name}`))
	second.apply(wanted)
}
