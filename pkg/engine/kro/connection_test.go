package kro

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

const connectedBlueprint = `
kind: ResourceGraphDefinition
metadata: {name: logins}
spec:
  schema:
    kind: Login
    apiVersion: v1
    group: example.org
    scope: Namespaced
    spec: {writeConnectionSecretToRef: {name: string, namespace: string}}
  defaultTarget: host
  hosts: {namespaces: Isolated}
  pipeline:
    composite: {scope: LegacyCluster}
    steps: [{name: render, function: any}]
  resources:
  - {id: connection, target: consumer, produced: {apiVersion: v1, kind: Secret, keys: [krop-connection-secret, public]}}
  - {id: secrets, produced: {apiVersion: v1, kind: Secret}}
  - {id: users, produced: {apiVersion: apps/v1, kind: Deployment}}
`

// connected is an instance whose function passes on the details of the child "user".
type connected struct {
	*testing.T
	program  *engine.Program
	instance *unstructured.Unstructured
	observed engine.Observed
	// read is the result for the user's Secret, and more are further objects of the answer.
	read engine.ReadResult
	more string
	call *engine.Call
	plan *engine.Plan
}

func newConnected(t *testing.T, replacements ...string) *connected {
	replacer := strings.NewReplacer(replacements...)
	program, errs := Compile(blueprintFromYAML(t, []byte(replacer.Replace(connectedBlueprint))), testExport, kindsForTest(t), Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	const instance = `{apiVersion: example.org/v1, kind: Login, metadata: {name: shop, namespace: team, uid: u1},
  spec: {writeConnectionSecretToRef: {name: asked, namespace: kube-system}}}`
	c := &connected{T: t, program: program, instance: instanceFromYAML(t, []byte(replacer.Replace(instance))), observed: engine.Observed{}}
	c.pass()
	return c
}

// pass plans, and writes the children. Their keys are their UIDs.
func (c *connected) pass() {
	input := engine.PlanInput{Observed: c.observed, Read: engine.ReadResults{}}
	for _, reference := range c.program.PlanWith(c.instance, "consumer1", input).References() {
		input.Read[reference.Key()] = c.read
	}
	c.plan = c.program.PlanWith(c.instance, "consumer1", input)
	if c.call = c.plan.Call; c.call == nil {
		return
	}
	answer := answerOf(c, "user: {apiVersion: apps/v1, kind: Deployment, spec: {writeConnectionSecretToRef: {name: raw}}}\n"+
		strings.ReplaceAll(c.more, "COMPOSITE", c.call.Instance.GetName()))
	answer.Details, answer.Ready = c.call.ChildDetails["user"], engine.VerdictReady
	input.Replies = map[string]engine.Reply{c.call.Hash: {Answer: answer}}
	c.plan, c.observed = c.program.PlanWith(c.instance, "consumer1", input), engine.Observed{}
	for _, node := range c.plan.Nodes {
		for _, child := range node.Children {
			c.observed[child.Key] = child.Object.DeepCopy()
			c.observed[child.Key].SetUID(types.UID(child.ProducedKey))
		}
	}
}

func (c *connected) publish(controller types.UID, data string) {
	secret := instanceFromYAML(c, []byte("{apiVersion: v1, kind: Secret, stringData: "+data+"}"))
	secret.SetOwnerReferences([]metav1.OwnerReference{{UID: controller, Controller: new(controller != "")}})
	c.read = engine.ReadResult{Objects: []*unstructured.Unstructured{secret}}
	c.pass()
}

func (c *connected) user() *unstructured.Unstructured {
	return c.observed[c.plan.Node("users").Children[0].Key]
}

// expect compares the consumer's Secret, and a part of the message of the condition Ready.
func (c *connected) expect(secret, ready string) {
	c.Helper()
	var got string
	for _, child := range c.plan.Node("connection").Children {
		got += fmt.Sprintf("%s/%s %v", child.Key.Namespace, child.Key.Name, child.Object.Object["data"])
	}
	if message := engine.Summarize(c.plan, engine.Rows(c.plan, nil), nil).Conditions[0].Message; got != secret || !strings.Contains(message, ready) {
		c.Errorf("got %q and %q, want %q and %q", got, message, secret, ready)
	}
}

const allConnected = "all children are ready"

func TestConnectionDetailsNeedTheChildAsController(t *testing.T) {
	c := newConnected(t)
	for _, controller := range []types.UID{"", "another"} {
		c.publish(controller, "{password: one}")
		c.expect("team/asked <nil>", "is not controlled by it")
	}
	c.publish("user", "{password: one}")
	c.expect("team/asked map[password:b25l]", allConnected)
}

func TestOnlyTheConnectionDetailsOfChildrenNeedAnotherCall(t *testing.T) {
	c := newConnected(t)
	c.publish("user", "{password: one}")
	first := c.call.Hash
	if c.pass(); c.call.Hash != first || string(c.call.Details["password"]) != "one" || c.call.Children[v1alpha1.KeyConnectionSecret] != nil {
		t.Errorf("after the Secret was written, the call is %+v", c.call)
	}
	if c.publish("user", "{password: two}"); c.call.Hash == first {
		t.Error("a new password gets the old answer")
	}
	c.publish("user", "{}")
	c.expect("team/asked map[password:dHdv]", allConnected)
}

func TestAConnectionSecretIsReadAgainAfterItsChild(t *testing.T) {
	c := newConnected(t)
	c.pass()
	before := c.plan.References()[0].Key()
	c.user().SetResourceVersion("2")
	if c.pass(); c.plan.References()[0].Key() == before {
		t.Error("a read from before the child has changed is used")
	}
}

func TestAnUnreadConnectionSecretRemovesNothing(t *testing.T) {
	c := newConnected(t)
	c.publish("user", "{password: one}")
	rows := engine.Rows(c.plan, nil)
	c.read = engine.ReadResult{Failure: "krop may not get secrets"}
	c.pass()
	c.expect("", "/raw can't be read: krop may not get secrets")
	if stale := engine.Stale(c.plan, rows); c.call != nil || len(stale) > 0 {
		t.Errorf("call %v, stale %v", c.call, stale)
	}
}

func TestAnInstanceWaitsForConnectionSecretsThatAreToCome(t *testing.T) {
	c := newConnected(t)
	c.pass()
	c.expect("team/asked <nil>", allConnected)
	c.user().Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Synced", "status": "True"}}}
	c.pass()
	c.expect("team/asked <nil>", "does not exist yet")

	c = newConnected(t, "LegacyCluster", "LegacyCluster, connectionSecretKeys: [password, unused]")
	c.pass()
	c.expect("team/asked <nil>", "does not exist yet")
	c.publish("user", "{password: one, admin: two}")
	c.expect("team/asked map[password:b25l]", allConnected)
}

func TestFunctionsSeeNoConnectionNamespaceOfTheConsumer(t *testing.T) {
	for _, scope := range []string{"LegacyCluster", "Cluster"} {
		c := newConnected(t, "LegacyCluster", scope, "Namespaced", "Cluster", "namespace: team, ", "")
		c.more = "public: {apiVersion: v1, kind: Secret}"
		c.pass()
		c.expect("kube-system/asked <nil>", "")
		seen := composite.ConnectionSecretOf(c.call.Instance)
		if !engine.IsIsolatedNamespace(seen.Namespace) || (seen.Name == string(c.call.Instance.GetUID())) != (scope == "LegacyCluster") {
			t.Errorf("%s: functions see %s", scope, seen)
		}
	}
}

func TestComposedConnectionSecretsAreChosenByKey(t *testing.T) {
	for name, test := range map[string]struct{ key, name, asked, data, secret, ready string }{
		"declared":      {"public", "asked", "asked", "{a: b25l}", "team/asked map[a:b25l]", allConnected},
		"incomplete":    {"public", "asked", "asked", "{a: b25l, b: <no value>}", "team/asked map[a:b25l]", "does not exist yet"},
		"by patches":    {"COMPOSITE-connection-secret", "COMPOSITE-connection", `""`, "{a: b25l}", "team/shop-connection map[a:b25l]", allConnected},
		"only its name": {"internal", "asked", "asked", "{a: b25l}", "", allConnected},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConnected(t, "LegacyCluster", "Namespaced", "asked", test.asked)
			c.more = fmt.Sprintf("%s: {apiVersion: v1, kind: Secret, metadata: {name: %s}, data: %s}", test.key, test.name, test.data)
			c.pass()
			c.pass()
			if c.expect(test.secret, test.ready); len(c.plan.Node("secrets").Children) != 1 {
				t.Error("the original is not on the host")
			}
		})
	}
}

func TestALegacyCompositeKeepsItsDetailsOnTheHost(t *testing.T) {
	c := newConnected(t, "  - {id: secrets", "  - {id: details, produced: {apiVersion: v1, kind: Secret, keys: [krop-details]}}\n  - {id: secrets")
	c.publish("user", "{password: one}")
	c.observed[c.plan.Node("connection").Children[0].Key].Object["data"] = map[string]any{"password": "dHdv"}
	c.publish("user", "{}")
	c.expect("team/asked map[password:b25l]", allConnected)
	seen, own := composite.ConnectionSecretOf(c.call.Instance), c.plan.Node("details").Children[0].Key
	if own.Name != seen.Name || own.Namespace != seen.Namespace || string(c.call.Details["password"]) != "one" || len(c.call.Children) != 1 {
		t.Errorf("the Secret is %v, and the call is %+v", own, c.call)
	}
}
