package kro

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	noFault = "nothing"
	guess   = "a guess"
	mistake = "a mistake"
	leaking = "a leak"
)

func worstOf(program *engine.Program) string {
	switch {
	case len(program.Leaks()) > 0:
		return leaking
	case len(program.NewFaults(nil)) > 0:
		return mistake
	case len(program.AllWarnings()) > 0:
		return guess
	default:
		return noFault
	}
}

func configMapIn(namespace, name, more string) string {
	return `{id: notes, ` + more + ` template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: "` + namespace + `", name: "` + name + `"}}}`
}

func TestOnlyWhatIsCertainIsAFault(t *testing.T) {
	const (
		ownNamespace = "${schema.metadata.namespace}"
		adopts       = "conflictPolicy: Adopt, naming: {exact: true},"
		namespace    = `{id: space, NAMING template: {apiVersion: v1, kind: Namespace, metadata: {name: "TEXT"}}}, `
		service      = `{id: web, MORE template: {apiVersion: v1, kind: Service, META, spec: {selector: {app: "NAME"}}}}`
	)
	spaced := func(naming, in string) string {
		return strings.Replace(namespace, "NAMING", naming, 1) + configMapIn(in, "a", "")
	}
	seeded := func(seed string) string {
		return `{id: login, template: {apiVersion: v1, kind: Secret, META, stringData: {a: "${random.seededString(8, ` + seed + `)}"}}}`
	}
	pod := func(spec string) string {
		return operated("a.io", "Queue", "unique: [],", `template: {spec: {`+spec+`}}`)
	}
	const exactSecret = `{id: login, naming: {exact: true}, template: {apiVersion: v1, kind: Secret, META}}, `
	for _, c := range []struct{ resources, shared, isolated string }{
		{pod(`containers: [{name: a, envFrom: [{secretRef: {name: "TEXT"}}]}]`), leaking, noFault},
		{pod(`containers: [{name: a, env: [{name: A, valueFrom: {configMapKeyRef: {name: "NAME-a", key: a}}}]}]`), leaking, noFault},
		{pod(`volumes: [{name: a, persistentVolumeClaim: {claimName: "TEXT"}}]`), leaking, noFault},
		{pod(`volumes: [{name: a, projected: {sources: [{secret: {name: "TEXT"}}]}}]`), leaking, noFault},
		{pod(`serviceAccountName: "TEXT"`), leaking, noFault},
		{pod(`imagePullSecrets: [{name: "TEXT"}]`), leaking, noFault},
		{strings.Replace(pod(`serviceAccountName: "TEXT"`), "unique: []", "shared: true", 1), noFault, noFault},
		{pod(`serviceAccountName: "${schema.spec.tier}"`), noFault, noFault},
		{pod(`containers: [{name: "TEXT", env: [{name: A, valueFrom: {secretKeyRef: {name: a, key: "TEXT"}}}]}]`), noFault, noFault},
		{exactSecret + pod(`volumes: [{name: "TEXT", secret: {secretName: "NAME"}}]`), noFault, ""},
		{exactSecret + pod(`volumes: [{name: a, secret: {secretName: "${login.metadata.name}-app"}}]`), noFault, ""},
		{operated("a.io", "Queue", "unique: [spec.passwordSecretRef.name],", `passwordSecretRef: {name: "TEXT"}`), noFault, noFault},
		{operated("a.io", "Queue", "unique: [],", `passwordSecretRef: {name: "TEXT"}`), leaking, noFault},
		{operated("a.io", "Queue", "unique: [],", `passwordSecretRef: {name: "TEXT", namespace: vault}`), leaking, leaking},
		{configMapIn(ownNamespace, "a", ""), leaking, noFault},
		{configMapIn("team-TEXT", "a", ""), leaking, noFault},
		{configMapIn(ownNamespace, "a", "target: provider,"), leaking, leaking},
		{configMapIn(ownNamespace, "a", "shared: true,"), noFault, noFault},
		{configMapIn("${schema.spec.tier}", "a", ""), noFault, noFault},
		{configMapIn("${uniqueName}", "a", ""), noFault, noFault},
		{spaced("", "${space.metadata.name}"), noFault, noFault},
		{spaced("naming: {exact: true},", "TEXT"), noFault, ""},
		{spaced("", "TEXT"), leaking, noFault},
		{configMapIn("ns", "NAME", adopts), leaking, leaking},
		{configMapIn("ns", "NAME", adopts+"shared: true,"), noFault, noFault},
		{configMapIn("ns", "${schema.metadata.uid}", adopts), guess, guess},
		{strings.Replace(service, "MORE", "", 1), leaking, noFault},
		{strings.Replace(service, "MORE", "shared: true,", 1), noFault, noFault},
		{operated("a.io", "Queue", "unique: [],", `selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}}`), guess, noFault},
		{`{id: theme, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: ns, name: "TEXT"}}}`, leaking, leaking},
		{seeded("schema.metadata.name"), mistake, mistake},
		{seeded("'constant'"), mistake, mistake},
		{seeded("schema.metadata.uid"), guess, guess},
		{operated("a.io", "Queue", "", uniquelyNamed+`queueName: "NAME"`), mistake, mistake},
		{operated("a.io", "Queue", "unique: [],", uniquelyNamed+`queueName: "NAME"`), noFault, noFault},
		{pod(`serviceAccountName: "${{'a': 'one', 'b': 'two'}[schema.spec.text]}"`), noFault, noFault},
		{operated("a.io", "Broker", "", `brokerIdentifier: "${uniqueName}", dbName: "TEXT"`), guess, guess},
		{operated("a.io", "Broker", "", uniquelyNamed+`validationOptions: [{validationDomain: "TEXT"}]`), guess, guess},
		{operated("a.io", "Broker", "", uniquelyNamed+`destination: {name: "TEXT"}`), mistake, guess},
		{operated("a.io", "Queue", "unique: [],", `name: "TEXT"`) + ", " + operated("a.io", "Broker", "", uniquelyNamed+`queue: "${queue.spec.name}"`), guess, guess},
		{operated("a.io", "Queue", "", uniquelyNamed+`anything: "TEXT"`), guess, guess},
		{operated("a.io", "Queue", "", uniquelyNamed+`targetNamespace: "TEXT"`), leaking, leaking},
		{operated("a.io", "Queue", "", uniquelyNamed+`ttlSecondsAfterFinished: 3`), mistake, mistake},
		{`{id: notes, template: {apiVersion: v1, kind: ConfigMap, META, data: {"TEXT": a}}}`, mistake, mistake},
	} {
		for isIsolated, want := range map[bool]string{false: c.shared, true: c.isolated} {
			if want == "" { // it doesn't compile in this mode
				continue
			}
			if program := separated(t, isIsolated, c.resources); worstOf(program) != want {
				t.Errorf("%s, isolated %t: got %s, want %s: %v", c.resources, isIsolated, worstOf(program), want, program.AllWarnings())
			}
		}
	}
}

func TestAnEditIsRejectedOnlyForAFaultThatTheStoredBlueprintLacks(t *testing.T) {
	queue := func(more, spec string) string { return operated("a.io", "Queue", more, uniquelyNamed+spec) }
	const two = `a: {namespace: "TEXT", name: a}, b: {namespace: "TEXT", name: b}`
	stored := separated(t, false, queue("", two))
	renamed := strings.NewReplacer("id: queue", "id: jobs", "${queue.", "${jobs.")
	for edit, want := range map[string]int{
		queue("", two+", size: 2"):                           0,
		queue("", `b: {namespace: "TEXT", name: b}`):         0,
		configMapIn("ns", "a", "") + ", " + queue("", two):   0,
		renamed.Replace(queue("previousId: queue,", two)):    0,
		renamed.Replace(queue("", two)):                      1,
		queue("", two+`, c: {namespace: "TEXT", name: c}`):   1,
		configMapIn("TEXT", "a", "") + ", " + queue("", two): 1,
		queue("", two+", ttlSecondsAfterFinished: 3"):        1,
	} {
		if got := separated(t, false, edit).NewFaults(stored); len(got) != want {
			t.Errorf("%s: got %v, want %d", edit, got, want)
		}
	}
}
