package kro

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/engine"
)

// separated compiles resources on the host. META is the metadata, NAME the instance's name, and TEXT a consumer's text.
func separated(t *testing.T, isolated bool, resources ...string) *engine.Program {
	t.Helper()
	kinds := maps.Clone(kindsForTest(t))
	for _, name := range []string{"Queue.v1.a.io", "Broker.v1.a.io", "Exchange.v1.rabbitmq.com", "KafkaTopic.v1.kafka.strimzi.io", "Ingress.v1.networking.k8s.io"} {
		kind, _ := schema.ParseKindArg(name)
		kinds[*kind] = Kind{GVR: kind.GroupVersion().WithResource(strings.ToLower(kind.Kind) + "s"), Namespaced: true}
	}
	mode, namespace := "AsWritten", "namespace: ns, "
	if isolated {
		mode, namespace = "Isolated", ""
	}
	text := strings.ReplaceAll(`
metadata: {name: things}
spec:
  schema:
    {kind: Thing, apiVersion: v1, group: example.org, spec: {text: string, list: "[]string", count: integer, tier: 'string | enum="a,b"', all: {bucket: string, size: string}}}
  defaultTarget: host
  hosts: {namespaces: `+mode+`}
  resources: [`+strings.Join(resources, ", ")+"]", "META", "metadata: {"+namespace+`name: "NAME"}`)
	text = strings.NewReplacer("NAME", "${schema.metadata.name}", "TEXT", "${schema.spec.text}").Replace(text)
	program, errs := Compile(blueprintFromYAML(t, []byte(text)), testExport, kinds, Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

func separationWarnings(t *testing.T, isolated bool, resources ...string) string {
	t.Helper()
	var said []string
	for _, warning := range separated(t, isolated, resources...).AllWarnings() {
		said = append(said, warning.Field+": "+warning.Message)
	}
	return strings.Join(said, "\n")
}

func operated(group, kind, more, spec string) string {
	id := strings.ToLower(kind)
	return fmt.Sprintf(`{id: %s, holdsData: true, outsideData: {names: []}, readyWhen: ["${%[1]s.status.ok == true}"], %s template: {apiVersion: %s/v1, kind: %s, META, spec: {%s}}}`, id, more, group, kind, spec)
}

// expectInBothModes wants one warning with the text, or none for an empty text.
func expectInBothModes(t *testing.T, shared, isolated string, resources ...string) {
	t.Helper()
	for isIsolated, want := range map[bool]string{false: shared, true: isolated} {
		got := separationWarnings(t, isIsolated, resources...)
		if !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "\n") {
			t.Errorf("%s, isolated %t:\ngot  %s\nwant %s", resources[0], isIsolated, got, want)
		}
	}
}

const uniquelyNamed = `name: "${uniqueName}", `

func TestAConsumersTextInAnUnknownKindIsAnOpenQuestionWhoseLineEndsIt(t *testing.T) {
	for spec, path := range map[string]string{
		`queueName: "NAME"`:                                               "spec.queueName",
		`location: "s3://backups/NAME"`:                                   "spec.location",
		`anything: "TEXT"`:                                                "spec.anything",
		`routes: [{match: "Host(TEXT)"}]`:                                 `"spec.routes[*].match"`,
		`remoteRef: {key: "apps/TEXT"}`:                                   "spec.remoteRef.key",
		`brokerRef: {namespace: common, name: "TEXT"}`:                    "spec.brokerRef.name",
		`hosts: "${schema.spec.list}"`:                                    `"spec.hosts[*]"`,
		`hosts: "${[uniqueName] + schema.spec.list}"`:                     `"spec.hosts[*]"`,
		`backup: "${schema.spec.all}"`:                                    "spec.backup.bucket",
		`host: "${schema.spec.?text.orValue(uniqueName)}"`:                "spec.host",
		`to: "${schema.spec.list.map(h, {'host': h, 'id': uniqueName})}"`: `"spec.to[*].host"`,
	} {
		line := "unique: [" + path + "]"
		expectInBothModes(t, line, line, operated("a.io", "Queue", "", uniquelyNamed+spec))
		for _, answer := range []string{line, "unique: []", "shared: true"} {
			expectInBothModes(t, "", "", operated("a.io", "Queue", answer+",", uniquelyNamed+spec))
		}
	}
}

func TestNamesOfAnUnknownKindDependOnTheNamespace(t *testing.T) {
	for _, c := range []struct{ spec, shared, isolated string }{
		{"", "", "unique: [metadata.name]"},
		{`name: "acme-${queue.metadata.name}"`, "", "unique: [spec.name]"},
		{`name: "${schema.spec.?text}"`, "unique: [spec.name]", "unique: [metadata.name, spec.name]"},
		{"name: jobs", "spec.name (a constant)", "spec.name (a constant)"},
		{uniquelyNamed + `secretName: "TEXT"`, "unique: [spec.secretName]", ""},
		{uniquelyNamed + `brokerRef: {name: "TEXT"}`, "unique: [spec.brokerRef.name]", ""},
		{uniquelyNamed + `image: "TEXT", size: "TEXT", storageClassName: "TEXT", ports: [{name: "TEXT"}], containers: [{name: "NAME"}]`, "", ""},
		{uniquelyNamed + `a: "${schema.spec.count}", b: "${schema.spec.?tier}", brokerRef: {name: main}`, "", ""},
		{uniquelyNamed + `hosts: "${schema.spec.list.map(h, h + uniqueName)}"`, "", ""},
	} {
		expectInBothModes(t, c.shared, c.isolated, operated("a.io", "Queue", "", c.spec))
	}
}

func TestWhatARowReservesGetsNoWarning(t *testing.T) {
	topic := func(more, name string) string {
		return operated("kafka.strimzi.io", "KafkaTopic", more, "topicName: "+name)
	}
	reader := func(name string) string { return operated("a.io", "Queue", "", uniquelyNamed+"source: "+name) }
	expectInBothModes(t, "", "", reader(`"TEXT"`), topic("", `"TEXT"`))
	expectInBothModes(t, "", "", reader(`"${kafkatopic.spec.topicName}"`), topic("", `"TEXT"`))
	expectInBothModes(t, "spec.source", "spec.source", reader(`"NAME"`), topic("", `"TEXT"`))
	expectInBothModes(t, "spec.source", "spec.source", reader(`"TEXT"`), topic(`includeWhen: ["${schema.spec.count > 0}"],`, `"TEXT"`))
	expectInBothModes(t, "spec.source", "spec.source", reader(`"TEXT"`), operated("rabbitmq.com", "Exchange", "", `name: "TEXT", vhost: "${uniqueName}"`))
	expectInBothModes(t, "", "", operated("rabbitmq.com", "Exchange", "", `name: jobs, vhost: "${uniqueName}"`))
	expectInBothModes(t, "a constant", "a constant", topic("", "orders"))
	expectInBothModes(t, "secretName", "", operated("networking.k8s.io", "Ingress", "", `rules: [{host: "TEXT"}], tls: [{hosts: ["TEXT"], secretName: "NAME-tls"}]`))
}

func TestReferencesAndSelectorsAreCheckedInAnyKind(t *testing.T) {
	const service = `{id: service, template: {apiVersion: v1, kind: Service, META}}`
	broker := operated("a.io", "Broker", "unique: [],", "template: {metadata: {labels: {app: web}}}")
	for _, c := range []struct{ spec, shared, isolated string }{
		{`backendRefs: [{name: "NAME"}]`, "write ${service.metadata.name},", ""},
		{`resource: {type: broker, name: "NAME"}`, "write ${broker.metadata.name},", ""},
		{`broker: "NAME"`, "write ${broker.metadata.name},", ""},
		{`labels: {a.io/cluster: "NAME"}`, "write ${broker.metadata.name},", ""},
		{`targetRef: {name: "NAME"}`, "${service.metadata.name} or ${broker.metadata.name}", ""},
		{`url: "http://NAME/path"`, "write ${service.metadata.name},", ""},
		{`env: [{name: DB_HOST, value: "NAME"}]`, "write ${service.metadata.name},", ""},
		{`args: ["--to=NAME.ns.svc"]`, "write ${service.metadata.name},", ""},
		{`url: "https://NAME.example.org/NAME", image: "NAME:16", ports: [{name: "NAME"}]`, "", ""},
		{`podSelector: {matchLabels: {app: "NAME"}}`, "spec.podSelector", ""},
		{`selector: {matchLabels: {app: "${schema.spec.count > 0 ? uniqueName : 'web'}"}}, template: {metadata: {labels: {app: "${schema.spec.count > 0 ? uniqueName : 'web'}"}}}`, "spec.selector", ""},
		{`selector: {matchLabels: {app: web}}`, "${broker.metadata.name}", ""},
		{`selector: {matchLabels: {app: "NAME", id: "${uniqueName}"}}`, "", ""},
		{`selector: {matchLabels: {app: proxy}}, nodeSelector: {disk: "TEXT"}`, "", ""},
		{`selector: {matchLabels: {app: "NAME"}}, namespaceSelector: {any: true}`, "spec.selector", "beyond the namespace"},
		{`namespaceSelector: {matchLabels: {team: "TEXT"}}`, "beyond the namespace", "beyond the namespace"},
	} {
		expectInBothModes(t, c.shared, c.isolated, operated("a.io", "Queue", "unique: [],", c.spec), service, broker)
	}
	expectInBothModes(t, "", "", `{id: all, shared: true, template: {apiVersion: v1, kind: Service, META, spec: {selector: {app: "NAME"}}}}`)
}

func TestASiblingsOtherNamesAreFollowed(t *testing.T) {
	queue := func(spec string) string { return operated("a.io", "Queue", "unique: [],", spec) }
	broker := operated("a.io", "Broker", "unique: [spec.name],", `name: "NAME"`)
	expectInBothModes(t, "", "", queue(`brokerName: "NAME"`), broker)
	expectInBothModes(t, "${broker.metadata.name}", "", queue(`brokerRef: {name: "NAME"}`), broker)

	const namedAlike = `{id: login, template: {apiVersion: v1, kind: Secret, metadata: {namespace: ns, name: "${broker.metadata.name}"}}}`
	for spec, misses := range map[string]bool{
		`secretName: "NAME"`: true, `secretName: "${broker.metadata.name}"`: true, `targetRef: {name: "${broker.metadata.name}"}`: false,
	} {
		if got := separationWarnings(t, false, queue(spec), broker, namedAlike); strings.Contains(got, "${login.metadata.name}") != misses {
			t.Errorf("%s: got %q", spec, got)
		}
	}
}

func TestTheCheckOfSharingIsBounded(t *testing.T) {
	const keyLength = 1000
	spec := strings.Repeat("k", keyLength) + ": [" + strings.Repeat("a, ", maxCheckedSize/keyLength) + "]"
	expectInBothModes(t, "too large to check", "too large to check", operated("a.io", "Queue", "", spec))
}
