package compose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/workload"
)

const servedByPods = `
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: Database, spec: {image: string, servers: integer}}
  defaultTarget: host
  resources:
  - id: login
    template: {apiVersion: v1, kind: Secret, metadata: {namespace: PROVIDER, name: login}, stringData: {password: opensesame}}
  - id: server
    expose: [%s]
    forEach: [{i: "${lists.range(schema.spec.servers)}"}]
    readyWhen: ["${each.?status.?availableReplicas.orValue(0) > 0}"]
    template:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {namespace: PROVIDER, name: "server-${string(i)}"}
      spec:
        selector: {matchLabels: {app: a}}
        template: {metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: "${schema.spec.image}"}]}}
  - id: address
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: PROVIDER, name: address}, data: {a: "${server[0].metadata.uid}"}}
`

func withServers(t *testing.T, expose string, servers int64) *fixture {
	return newFixture(t, fmt.Sprintf(servedByPods, expose), map[string]any{"image": "a", "servers": servers})
}

func (f *fixture) serverRow() v1alpha1.ComposedResource { return rows(f.T, f.store.get())["server"][0] }

// applyWithCause is a pass after the server's Pods were checked.
func (f *fixture) applyWithCause(cause workload.Cause) {
	f.Helper()
	live := f.apply().Seen[f.serverRow().Key()]
	request := f.request()
	request.Causes = workload.Causes{workload.VersionOf(live): cause}
	if _, err := f.composer.Apply(f.Context(), request, f.store); err != nil {
		f.Fatal(err)
	}
}

var crash = workload.Cause{Reason: v1alpha1.ReasonCrashing, Summary: "a container crashes", Said: "on node-7", HasLog: true}

func TestACauseComesFirstAndStaysUntilItsChildChanges(t *testing.T) {
	f := withServers(t, "", 1)
	f.write()
	f.applyWithCause(crash)
	conditions, err := engine.StatusConditions(f.store.get())
	if row := f.serverRow(); err != nil || row.Reason != crash.Reason || !strings.HasPrefix(row.Message, crash.Summary) || conditions[0].Message != row.Message {
		t.Fatalf("got %+v, %+v, %v", row, conditions, err)
	}
	if status := fmt.Sprint(f.store.get()); strings.Contains(status, crash.Said) {
		t.Errorf("the host is quoted: %s", status)
	}
	writes := f.store.writes
	if f.applyWithCause(crash); f.store.writes != writes {
		t.Error("the status was written again")
	}
	if f.write(); f.serverRow().Reason != crash.Reason {
		t.Error("a request that changes nothing has removed the cause")
	}
	if f.applyWithCause(workload.Cause{}); f.serverRow().Details.BlamesPod() {
		t.Error("the cause has outlasted the failure")
	}
	f.applyWithCause(crash)
	f.change(map[string]any{"image": "b"})
	if f.write(); f.serverRow().Details.BlamesPod() {
		t.Error("the cause has outlasted the correction")
	}
	if slices.ContainsFunc(f.providerProxy.Seen(), func(request string) bool { return strings.Contains(request, "/pods") }) {
		t.Error("composing has read Pods")
	}
}

func TestExposedConditionsAreBoundedAndHideSecrets(t *testing.T) {
	for expose, isQuoted := range map[string]bool{"messages": true, "logs": false} {
		f := withServers(t, expose, 1)
		f.write()
		status := `{"status": {"conditions": [{"type": "Stalled", "status": "True", "message": "bad\n\u001bvalue ` + strings.Repeat("opensesame", 500) + `"}]}}`
		_, err := f.client.AppsV1().Deployments(f.providerNamespace).Patch(t.Context(), f.serverRow().Name, types.MergePatchType, []byte(status), metav1.PatchOptions{}, "status")
		if err != nil {
			t.Fatal(err)
		}
		f.apply()
		got := f.serverRow().Message
		if strings.Contains(got, "bad value (hidden)") != isQuoted || strings.Contains(got, "open") || len(got) > 2*quote.MaxLength {
			t.Errorf("with %s: %q", expose, got)
		}
	}
}

func TestOnlySomeOfManyWorkloadsAreDiagnosed(t *testing.T) {
	if got := len(withServers(t, "", 33).write().Unready.Children); got != 32 {
		t.Errorf("got %d", got)
	}
}

func TestAPinnedRevisionLosesWhatTheNewestWithdraws(t *testing.T) {
	f := withServers(t, "messages, logs", 1)
	f.write()
	live := f.apply().Seen[f.serverRow().Key()]
	for _, expose := range []string{"messages", "", "logs", "messages"} {
		request := f.request()
		request.Program = request.Program.ForInstancesOf(withServers(t, expose, 1).request().Program)
		request.Causes = workload.Causes{workload.VersionOf(live): crash}
		if _, err := f.composer.Apply(t.Context(), request, f.store); err != nil {
			t.Fatal(err)
		}
		if got := f.serverRow().Message; strings.Contains(got, crash.Said) != (expose == "messages") {
			t.Errorf("the newest revision exposes %q, and the row says %q", expose, got)
		}
		if got := f.serverRow().Details; got.HasLogs != (expose == "logs") {
			t.Errorf("the newest revision exposes %q, and the row has %+v", expose, got)
		}
	}
}
