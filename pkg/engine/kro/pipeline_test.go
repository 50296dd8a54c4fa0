package kro

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

const piped = `
kind: ResourceGraphDefinition
metadata: {name: piped}
spec:
  schema:
    kind: Piped
    apiVersion: v1
    group: example.org
    spec: {mode: string}
    status:
      port: ${pipeline.status.?a.?port.optMap(v, int(v))}
      anything: ${pipeline.status.?a}
      late: ${string(pipeline.status.late)}
      first: ${servers[0].metadata.name}
  defaultTarget: host
  hosts: {names: [east], namespaces: Isolated}
  pipeline:
    reads: [sizes]
    steps:
    - name: plain
      function: first
      includeWhen: ['${schema.spec.mode == "plain"}']
      input: {script: "${HOME}"}
    - name: rich
      function: second
      includeWhen: ['${schema.spec.mode == "rich"}']
      credentials: {api: token}
      requiredResources: {table: sizes}
      requiredSchemas: {own: schema, server: servers}
  resources:
  - id: logins
    target: consumer
    produced: {apiVersion: v1, kind: Secret, keys: ["login-*-x", admin], after: [servers]}
  - id: servers
    holdsData: true
    readyWhen: ["${each.spec.replicas > 1}"]
    produced: {apiVersion: apps/v1, kind: Deployment}
  - id: sizes
    target: provider
    includeWhen: ['${schema.spec.mode == "rich"}']
    externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: tables, selector: {}}}
  - id: token
    target: provider
    externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: tables, name: token}}
  - id: backups
    holdsData: true
    forEach: [{server: "${servers}"}]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${server.metadata.name}"}}
  - id: apart
    holdsData: true
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: apart}}
`

var configMaps = schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}

func compilePiped(t testing.TB, replacements ...string) engine.Edition {
	t.Helper()
	blueprint := blueprintFromYAML(t, []byte(strings.NewReplacer(replacements...).Replace(piped)))
	program, errs := Compile(blueprint, testExport, kindsForTest(t), Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return engine.Edition{Program: program, Resources: engine.Defaulted(blueprint.Spec).Resources}
}

func pipedInstance(t testing.TB, mode string) *unstructured.Unstructured {
	return instanceFromYAML(t, fmt.Appendf(nil, `{apiVersion: example.org/v1, kind: Piped, metadata: {name: my.db, namespace: team, uid: u1}, spec: {mode: %s}}`, mode))
}

// answerOf reads objects by key. Its numbers are doubles, as those of the protocol.
func answerOf(t testing.TB, text string) *engine.Answer {
	t.Helper()
	var objects map[string]map[string]any
	if err := yaml.Unmarshal([]byte(text), &objects); err != nil {
		t.Fatal(err)
	}
	answer := &engine.Answer{Objects: map[string]engine.DesiredObject{}}
	for key, object := range objects {
		answer.Objects[key] = engine.DesiredObject{Object: &unstructured.Unstructured{Object: object}}
	}
	return answer
}

// planAnswered plans as if the pipeline always gave this answer.
func planAnswered(program *engine.Program, instance *unstructured.Unstructured, observed engine.Observed, answer *engine.Answer) *engine.Plan {
	input := engine.PlanInput{Observed: observed}
	input.Replies = map[string]engine.Reply{program.PlanWith(instance, "consumer1", input).Call.Hash: {Answer: answer}}
	return program.PlanWith(instance, "consumer1", input)
}

func TestProducedResourcesAreTypedListsInTheirPlaces(t *testing.T) {
	program, instance, observed := compilePiped(t).Program, pipedInstance(t, "plain"), engine.Observed{}
	const objects = `
web: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: kube-system, uid: x}, spec: {replicas: 2, selector: null}, status: {}}
login-1-x: {apiVersion: v1, kind: Secret}
admin: {apiVersion: v1, kind: Secret, metadata: {generateName: root-, labels: {empty: null}}}`
	answer := answerOf(t, objects)
	answer.Status = map[string]any{"a": map[string]any{"port": 5432.0}}
	plan := planAnswered(program, instance, observed, answer)
	web := plan.Node("servers").Children[0]
	if want := (engine.Isolation{Provider: "provider1", Consumer: "consumer1"}).Namespace("team"); web.Key.Namespace != want || web.Key.Name != "web" || plan.Host != "east" {
		t.Errorf("the Deployment is %v on %q", web.Key, plan.Host)
	}
	if diff := cmp.Diff(map[string]any{"replicas": int64(2)}, web.Object.Object["spec"]); diff != "" || web.Object.GetUID() != "" || web.Object.Object["status"] != nil {
		t.Errorf("the Deployment is %v", web.Object)
	}
	if logins := plan.Node("logins"); logins.Outcome != engine.Pending || logins.Waiting.Node != "servers" || logins.Level <= plan.Node("servers").Level {
		t.Errorf("logins don't wait for servers: %+v", logins)
	}

	observed[web.Key] = web.Object
	plan = planAnswered(program, instance, observed, answer)
	logins := plan.Node("logins").Children
	if len(logins) != 2 || !strings.HasPrefix(logins[0].Key.Name, "root-") || !strings.HasPrefix(logins[1].Key.Name, "my-db-") || logins[1].Key.Namespace != "team" {
		t.Fatalf("logins are %+v", logins)
	}
	want := map[string]any{"port": int64(5432), "anything": map[string]any{"port": int64(5432)}, "first": "web"}
	if diff := cmp.Diff(want, plan.Status); diff != "" || plan.StatusError != nil || !strings.HasPrefix(plan.StatusWaiting[0].String(), "pipeline.status.late") {
		t.Errorf("status: %s, error %v, waits for %v", diff, plan.StatusError, plan.StatusWaiting)
	}
	if len(plan.Node("backups").Children) != 1 {
		t.Errorf("backups are %+v", plan.Node("backups"))
	}
	if diff := cmp.Diff(answerOf(t, objects).Objects, answer.Objects); diff != "" {
		t.Errorf("planning has changed the answer: %s", diff)
	}

	instance.SetUID("successor")
	if next := planAnswered(program, instance, observed, answer).Node("logins").Children; next[1].Key != logins[1].Key {
		t.Errorf("the next instance of the name has %v, not %v", next[1].Key, logins[1].Key)
	}
}

func TestACallHasWhatItsStepsMaySee(t *testing.T) {
	program := compilePiped(t).Program
	plain := program.Plan(pipedInstance(t, "plain"), "consumer1", nil, nil).Call
	if found, mayAsk := plain.Reads[configMaps]; len(plain.Steps) != 1 || string(plain.Steps[0].Input) != `{"script":"${HOME}"}` || !mayAsk || len(found) > 0 {
		t.Errorf("with an excluded read, and without the other step's Secret, the call is %+v", plain)
	}
	if plan := program.Plan(pipedInstance(t, "none"), "consumer1", nil, nil); plan.Call != nil || plan.Node("servers").Outcome != engine.Desired {
		t.Errorf("without steps: call %v, servers %+v", plan.Call, plan.Node("servers"))
	}

	instance, read := pipedInstance(t, "rich"), engine.ReadResults{}
	plan := program.Plan(instance, "consumer1", nil, read)
	read[plan.Node("sizes").Reference.Key()] = engine.ReadResult{Objects: []*unstructured.Unstructured{
		instanceFromYAML(t, []byte(`{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}`)),
		instanceFromYAML(t, []byte(`{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}`)),
	}}
	token := plan.Node("token").Reference.Key()
	for _, result := range []engine.ReadResult{{}, {Failure: "down"}} {
		read[token] = result
		if plan := program.Plan(instance, "consumer1", nil, read); plan.Call != nil || plan.Node("servers").Waiting.Node != "token" {
			t.Errorf("with the Secret %+v: call %v, servers %+v", result, plan.Call, plan.Node("servers"))
		}
	}
	withToken := func(encoded string) *engine.Call {
		read[token] = engine.ReadResult{Objects: []*unstructured.Unstructured{
			instanceFromYAML(t, fmt.Appendf(nil, `{apiVersion: v1, kind: Secret, metadata: {name: token}, data: {key: %s}}`, encoded)),
		}}
		return program.Plan(instance, "consumer1", nil, read).Call
	}
	call := withToken("YQ==")
	step := call.Steps[0]
	if step.Function != "second" || string(step.Credentials["api"]["key"]) != "a" || len(step.RequiredResources["table"]) != 2 || call.Reads[configMaps][0].GetName() != "a" {
		t.Errorf("the call is %+v", call)
	}
	if own := step.RequiredSchemas["own"]; len(own.Properties["status"].Properties) == 0 || own != call.Schemas[instance.GroupVersionKind()] || step.RequiredSchemas["server"] == nil {
		t.Errorf("schemas are %v", slices.Collect(maps.Keys(call.Schemas)))
	}
	if withToken("Yg==").Hash == call.Hash || withToken("YQ==").Hash != call.Hash {
		t.Error("the hash doesn't follow the credentials")
	}
}

func TestFunctionsSeeNothingOfKropsBookkeeping(t *testing.T) {
	program, bare := compilePiped(t).Program, pipedInstance(t, "plain")
	stored := bare.DeepCopy()
	stored.SetResourceVersion("7")
	stored.SetFinalizers([]string{v1alpha1.Finalizer})
	stored.SetAnnotations(map[string]string{v1alpha1.AnnotationProtected: "true", v1alpha1.AnnotationCluster: "consumer1"})
	stored.Object["status"] = map[string]any{"state": "ACTIVE", "composition": map[string]any{"graphRevision": int64(1)}}
	call := program.Plan(stored, "consumer1", nil, nil).Call
	want := instanceFromYAML(t, []byte(`{apiVersion: example.org/v1, kind: Piped, spec: {mode: plain, crossplane: {}}, status: {state: ACTIVE}, metadata: {
  name: my.db, namespace: team, uid: u1, labels: {crossplane.io/composite: my.db}, annotations: {krop.opendefense.cloud/consumer-cluster: consumer1}}}`))
	if diff := cmp.Diff(want, call.Instance); diff != "" {
		t.Error(diff)
	}
	if call.Hash != program.Plan(bare, "consumer1", nil, nil).Call.Hash || program.ChangesPlan(bare, stored) {
		t.Error("storing or protecting the instance needs another call")
	}
	if call.Hash == program.Plan(stored, "consumer2", nil, nil).Call.Hash {
		t.Error("two consumers share a call")
	}
	stored.SetLabels(map[string]string{"tier": "gold"})
	if call.Hash == program.Plan(stored, "consumer1", nil, nil).Call.Hash || !program.ChangesPlan(bare, stored) {
		t.Error("a label needs no other call")
	}
}

var badAnswers = map[string]string{
	`a: {apiVersion: v1, kind: Service}`:           `its kind is not declared: the blueprint needs a resource with produced: {apiVersion: "v1", kind: "Service"}`,
	`a: {apiVersion: apps/v2, kind: Deployment}`:   "its kind is not declared",
	`login-x: {apiVersion: v1, kind: Secret}`:      "add it to produced.keys",
	`admins: {apiVersion: v1, kind: Secret}`:       "add it to produced.keys",
	`admin: {kind: Secret}`:                        "it has no apiVersion or no kind",
	`"": {apiVersion: apps/v1, kind: Deployment}`:  "expected a key",
	strings.Repeat("k", 254) + `: {kind: Service}`: "expected a key",

	`admin: {apiVersion: v1, kind: Secret, metadata: 3}`:                                                     "metadata is not an object",
	`admin: {apiVersion: v1, kind: Secret, metadata: {name: 3}}`:                                             "metadata.name is not a string",
	`admin: {apiVersion: v1, kind: Secret, metadata: {labels: [a]}}`:                                         "metadata.labels is not a map",
	`admin: {apiVersion: v1, kind: Secret, metadata: {labels: {a: 3}}}`:                                      `metadata.labels["a"] is not a string`,
	`admin: {apiVersion: v1, kind: Secret, metadata: {labels: {krop.opendefense.cloud/instance-uid: u2}}}`:   "the prefix is reserved",
	`admin: {apiVersion: v1, kind: Secret, metadata: {annotations: {krop.opendefense.cloud/retained: "1"}}}`: "the prefix is reserved",
	`admin: {apiVersion: v1, kind: Secret, metadata: {finalizers: [krop.opendefense.cloud/composition]}}`:    "metadata.finalizers",
	`admin: {apiVersion: v1, kind: Secret, metadata: {ownerReferences: [{kind: Pod, name: p, uid: other}]}}`: "functions can't set owners",
}

func TestAnAnswerThatCantBeUsedFailsAllProducedNodes(t *testing.T) {
	program := compilePiped(t).Program
	for text, want := range badAnswers {
		plan := planAnswered(program, pipedInstance(t, "plain"), nil, answerOf(t, text))
		if plan.PipelineError == nil || !errors.As(plan.PipelineError, new(*engine.BadAnswerError)) || !strings.Contains(plan.PipelineError.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, plan.PipelineError, want)
		}
		if plan.Node("servers").Outcome != engine.Failed || plan.Node("backups").Outcome != engine.Pending || plan.Node("apart").Outcome != engine.Desired {
			t.Errorf("%s: nodes are %+v", text, plan.Nodes)
		}
	}
}

// FuzzAnswer plans any answer. Children must be the instance's, and in the places that the blueprint names.
func FuzzAnswer(f *testing.F) {
	for text := range badAnswers {
		raw, _ := yaml.YAMLToJSON([]byte(text))
		f.Add(raw)
	}
	f.Add([]byte(`{"a": {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "a", "namespace": "b"}, "spec": {"replicas": 1e300}}}`))
	program, instance := compilePiped(f).Program, pipedInstance(f, "plain")
	isolation := engine.Isolation{Provider: "provider1", Consumer: "consumer1"}
	f.Fuzz(func(t *testing.T, raw []byte) {
		var objects map[string]map[string]any
		if json.Unmarshal(raw, &objects) != nil {
			return
		}
		answer := &engine.Answer{Objects: map[string]engine.DesiredObject{}, Status: objects["status"]}
		for key, object := range objects {
			answer.Objects[key] = engine.DesiredObject{Object: &unstructured.Unstructured{Object: object}}
		}
		for _, child := range planAnswered(program, instance, nil, answer).Node("servers").Children {
			if !engine.OwnedBy(child.Object, "u1", "consumer1") || !isolation.Has(child.Object.GetNamespace()) || child.Object.GetOwnerReferences() != nil {
				t.Errorf("a child is %v", child.Object)
			}
		}
	})
}

func TestAnyChangeOfThePipelinePutsItsDataAtRisk(t *testing.T) {
	before := compilePiped(t)
	for name, test := range map[string]struct {
		from, to string
		want     []v1alpha1.NodeID
	}{
		"another template's content": {"{name: apart}}", "{name: apart}, data: {a: b}}", nil},
		"a function":                 {"function: first", "function: third", []v1alpha1.NodeID{"backups", "servers"}},
		"an input":                   {"${HOME}", "${PATH}", []v1alpha1.NodeID{"backups", "servers"}},
		"another resource's keys":    {"admin]", "root]", []v1alpha1.NodeID{"backups", "servers"}},
		"what is read":               {"name: token}", "name: other}", []v1alpha1.NodeID{"backups", "servers"}},
		"a new field":                {"{mode: string}", "{mode: string, size: integer}", []v1alpha1.NodeID{"backups", "servers"}},
	} {
		if got := slices.Sorted(maps.Keys(engine.Risks(before, compilePiped(t, test.from, test.to)))); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v are at risk, want %v", name, got, test.want)
		}
	}
}

func TestAChildIsNotDroppedWhileThePipelineFailsOrItsNodeWaits(t *testing.T) {
	program, instance := compilePiped(t).Program, pipedInstance(t, "plain")
	row := v1alpha1.ComposedResource{Target: v1alpha1.TargetConsumer, APIVersion: "v1", Resource: "secrets", Name: "root", ProducedKey: "admin"}
	const server = "web: {apiVersion: apps/v1, kind: Deployment}\n"
	for text, want := range map[string]bool{
		server + "admin: {apiVersion: v1, kind: Secret}": true,
		server + "admin: {apiVersion: v1, kind: Other}":  true,
		server: false,
		"{}":   false,
	} {
		if got := planAnswered(program, instance, nil, answerOf(t, text)).AwaitsPipeline("logins", row); got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

func TestAPipelineHasBounds(t *testing.T) {
	for want, edit := range map[string]func(*v1alpha1.ResourceGraphDefinitionSpec){
		"spec.pipeline.steps": func(spec *v1alpha1.ResourceGraphDefinitionSpec) {
			spec.Pipeline.Steps = slices.Repeat(spec.Pipeline.Steps[:1], budget.PipelineSteps.Default+1)
		},
		"spec.resources[0].produced.keys": func(spec *v1alpha1.ResourceGraphDefinitionSpec) {
			spec.Resources[0].Produced.Keys = slices.Repeat([]string{"a"}, maxPatterns+1)
		},
		"spec.pipeline": func(spec *v1alpha1.ResourceGraphDefinitionSpec) { spec.Pipeline = nil },
	} {
		blueprint := blueprintFromYAML(t, []byte(piped))
		edit(&blueprint.Spec)
		if _, errs := Compile(blueprint, testExport, kindsForTest(t), Limits{}); len(errs) == 0 || errs[0].Field != want {
			t.Errorf("got %v, want an error at %s", errs, want)
		}
	}
}

func TestWithoutAPipelineItsNameIsAnID(t *testing.T) {
	blueprint := blueprintFromYAML(t, []byte(strings.ReplaceAll(strings.ReplaceAll(twoPlanes, "id: here", "id: pipeline"), "${here.", "${pipeline.")))
	if program, errs := Compile(blueprint, testExport, widgets{}, Limits{}); len(errs) > 0 || program.Pipeline != nil {
		t.Error(errs.ToAggregate())
	}
}
