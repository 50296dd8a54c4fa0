package kro

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	openStatus     = "{type: object, x-kubernetes-preserve-unknown-fields: true}"
	statusOfPhase  = "{type: object, properties: {phase: {type: string}}}"
	whenRunning    = `readyWhen: ["${server.status.phase == 'Running'}"]`
	operatedServer = `
metadata: {name: things}
spec:
  schema: {kind: Thing, apiVersion: v1, group: example.org, status: {login: "${login.metadata.name}"}}
  resources:
  - id: server
    target: host
    template: {apiVersion: GROUP/v1, kind: Server, metadata: {name: server, namespace: default}}
    MORE
  - id: login
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: login}, data: {host: "${server.metadata.name}"}}
`
)

// compileOperated compiles operatedServer for a kind with this schema of its status, or without one. The group managed.io has that category.
func compileOperated(t *testing.T, group, status, more string) *engine.Program {
	t.Helper()
	kinds, version := maps.Clone(kindsForTest(t)), schema.GroupVersion{Group: group, Version: "v1"}
	object := *kinds[schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}].Schema
	object.Properties = maps.Clone(object.Properties)
	if status != "" {
		var property spec.Schema
		if err := yaml.Unmarshal([]byte(status), &property); err != nil {
			t.Fatal(err)
		}
		object.Properties["status"] = property
	}
	kinds[version.WithKind("Server")] = Kind{GVR: version.WithResource("servers"), Namespaced: true, Schema: &object, Managed: group == "managed.io"}
	text := strings.NewReplacer("GROUP", group, "MORE", more).Replace(operatedServer)
	program, errs := Compile(blueprintFromYAML(t, []byte(text)), testExport, kinds, Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

// planOperated observes both children, the server at generation 2.
func planOperated(t *testing.T, program *engine.Program, status string) *engine.Plan {
	t.Helper()
	instance := instanceFromYAML(t, []byte(webInstance))
	server := instanceFromYAML(t, []byte("{kind: Server, metadata: {generation: 2}, status: "+status+"}"))
	observed, read := observedBy(program, instance, []seen{{Node: "server", UID: "s", Merge: server.Object}, {Node: "login", UID: "l"}}, nil)
	return program.Plan(instance, "consumer1", observed, read)
}

func TestOnlyReadyWhenTakesDependentsAndStatusFieldsAway(t *testing.T) {
	const outdated = "{phase: Running, observedGeneration: 1}"
	for name, c := range map[string]struct{ group, more, status, reason string }{
		"outdated":             {"a.io", whenRunning, outdated, v1alpha1.ReasonNotReady},
		"current":              {"a.io", whenRunning, "{phase: Running, observedGeneration: 2}", ""},
		"the author compares":  {"a.io", `readyWhen: ["${server.status.observedGeneration > 0}"]`, outdated, ""},
		"a row for a group":    {"rds.services.k8s.aws", "", "{}", v1alpha1.ReasonNotReady},
		"a row for a category": {"managed.io", "", "{}", v1alpha1.ReasonNotReady},
		"no row":               {"a.io", "", "{}", v1alpha1.ReasonNotChecked},
	} {
		plan := planOperated(t, compileOperated(t, c.group, openStatus, c.more), c.status)
		rows := engine.Rows(plan, nil)
		isActive := engine.Summarize(plan, rows, nil).Summary == v1alpha1.SummaryActive
		if rows[0].Reason != c.reason || isActive == (c.reason == v1alpha1.ReasonNotReady) {
			t.Errorf("%s: active: %t, with %+v", name, isActive, rows[0])
		}
		if rows[1].State != v1alpha1.StateReady || rows[1].Reason != "" || plan.Status["login"] != "login" {
			t.Errorf("%s: the dependent is %+v, and the status %v", name, rows[1], plan.Status)
		}
	}
}

func TestTheChildsReasonStandsOnceBesideReadyWhen(t *testing.T) {
	program := compileOperated(t, "a.io", openStatus, whenRunning)
	for _, phase := range []string{"", "phase: Down, "} {
		plan := planOperated(t, program, "{"+phase+"conditions: [{type: Ready, status: 'False', reason: UpdateFailed, message: ben has it}]}")
		said := engine.Summarize(plan, engine.Rows(plan, nil), nil).Conditions[0].Message
		if !strings.HasSuffix(said, ", and reports UpdateFailed") || strings.Count(said, "status.phase") != 1 || strings.Contains(said, "ben has") {
			t.Errorf("the instance says: %s", said)
		}
	}
}

func TestAnUnknownKindGetsOneWarningWhoseLinesEndIt(t *testing.T) {
	const conditions = "{type: object, properties: {phase: {type: string}, conditions: {type: array, items: {type: object, properties: {%s}}}}}"
	for status, suggests := range map[string]bool{
		openStatus: true, statusOfPhase: false, "{type: object, properties: {ready: {type: boolean}}}": true,
		fmt.Sprintf(conditions, "type: {type: string}, status: {type: string}"):               true,
		fmt.Sprintf(conditions, "type: {type: string}, message: {type: string}"):              false,
		fmt.Sprintf(conditions, "type: {type: string, enum: [Idle]}, status: {type: string}"): false,
	} {
		warnings := compileOperated(t, "a.io", status, "").AllWarnings()
		if len(warnings) != 1 {
			t.Fatalf("%s: got %v", status, warnings)
		}
		_, line, _ := strings.Cut(warnings[0].Message, "For example, ")
		if (line != "") != suggests || !strings.Contains(warnings[0].Message, "add readyWhen") {
			t.Errorf("%s: the warning is %s", status, warnings[0].Message)
		}
		line = cmp.Or(line, whenRunning)
		followed := compileOperated(t, "a.io", status, line)
		if left := followed.AllWarnings(); len(left) > 0 || !followed.Nodes[0].HasReadyWhen {
			t.Errorf("%s: after adding %q, got %v", status, line, left)
		}
	}
}

func TestReadyWhenIsOnlyAskedForWhereItIsOpen(t *testing.T) {
	for name, c := range map[string]struct {
		group, status string
		warnings      int
	}{
		"no row":                          {"a.io", openStatus, 1},
		"no status":                       {"a.io", "", 0},
		"an instance":                     {"a.io", "{type: object, properties: {composition: {type: object}}}", 0},
		"a row":                           {"managed.io", openStatus, 0},
		"the category without conditions": {"managed.io", statusOfPhase, 1},
	} {
		if got := compileOperated(t, c.group, c.status, "holdsData: false").AllWarnings(); len(got) != c.warnings {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
