package functionclient

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/types/known/structpb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAllStepsObserveTheSameState(t *testing.T) {
	a, b := serve(t, answering(t, `desired: {composite: {resource: {status: {url: other}}}}`)), serve(t, answering(t, `{}`))
	runner, call := pipeline(t, a, b)
	call.Children = map[string]*unstructured.Unstructured{"its key": object(t, `{kind: Service, status: {up: true}}`)}
	mustRun(t, runner, call)
	want := parse(t, &fnv1.State{}, `
composite: {resource: {apiVersion: example.org/v1, kind: App, metadata: {name: shop}, spec: {replicas: 3}, status: {url: x}}}
resources: {its key: {resource: {kind: Service, status: {up: true}}}}`)
	equal(t, a.requests()[0].GetObserved(), want)
	equal(t, b.requests()[0].GetObserved(), want)
}

func TestEachAnswerReplacesDesiredStateAndContext(t *testing.T) {
	const first = `{desired: {resources: {dropped: {resource: {kind: A}, ready: READY_TRUE}}}, context: {one: 1}}`
	a := serve(t, answering(t, first))
	b := serve(t, answering(t, `{desired: {resources: {other: {resource: {kind: B}}}}, context: {two: 2}}`))
	c := serve(t, answering(t, `desired: {composite: {resource: {spec: {ignored: true}, status: {url: z}}}, resources: {last: {resource: {kind: C}}}}`))
	runner, call := pipeline(t, a, b, c)
	answer := mustRun(t, runner, call)

	equal(t, a.requests()[0].GetDesired(), &fnv1.State{})
	equal(t, a.requests()[0].GetContext(), &structpb.Struct{})
	equal(t, b.requests()[0].GetDesired(), parse(t, &response{}, first).GetDesired())
	equal(t, b.requests()[0].GetContext().AsMap(), map[string]any{"one": 1.0})
	equal(t, c.requests()[0].GetContext().AsMap(), map[string]any{"two": 2.0})
	equal(t, answer.Objects, map[string]engine.DesiredObject{"last": {Object: object(t, `kind: C`)}})
	equal(t, answer.Status, map[string]any{"url": "z"})
}

// TestConnectionDetailsOnlyPassFromStepToStep as they do for Crossplane's composites of v2.
func TestConnectionDetailsOnlyPassFromStepToStep(t *testing.T) {
	const details = `desired: {composite: {connectionDetails: {password: aHVudGVyMg==}}, resources: {db: {resource: {kind: A}, connectionDetails: {user: YWRtaW4=}}}}`
	a, b := serve(t, answering(t, details)), serve(t, answering(t, details))
	runner, call := pipeline(t, a, b)
	answer := mustRun(t, runner, call)
	equal(t, b.requests()[0].GetDesired(), parse(t, &response{}, details).GetDesired())
	equal(t, answer.Objects, map[string]engine.DesiredObject{"db": {Object: object(t, `kind: A`)}})
	equal(t, len(answer.Status), 0)
}

func TestInputAndCredentialsOnlyReachTheirStep(t *testing.T) {
	a, b := serve(t, answering(t, `{}`)), serve(t, answering(t, `{}`))
	runner, call := pipeline(t, a, b)
	call.Steps[0].Input = []byte(`{"script": "echo ${HOME}", "none": null}`)
	call.Steps[0].Credentials = map[string]map[string][]byte{"api": {"token": {0xff, 0}}}
	mustRun(t, runner, call)
	equal(t, a.requests()[0].GetInput().AsMap(), map[string]any{"script": "echo ${HOME}", "none": nil})
	equal(t, a.requests()[0].GetCredentials()["api"].GetCredentialData().GetData(), map[string][]byte{"token": {0xff, 0}})
	if got := b.requests()[0]; got.GetInput() != nil || len(got.GetCredentials()) > 0 {
		t.Errorf("the second step gets %v", got)
	}
}

func TestMetaHasCapabilitiesAndATagOfTheRequest(t *testing.T) {
	s := serve(t, answering(t, `{}`))
	runner, call := pipeline(t, s)
	mustRun(t, runner, call)
	mustRun(t, runner, call)
	call.Instance.SetName("other")
	mustRun(t, runner, call)
	call.Steps[0].Input = []byte(`{"a": 1}`)
	mustRun(t, runner, call)

	var tags []string
	for _, each := range s.requests() {
		tags = append(tags, each.GetMeta().GetTag())
	}
	if tags[0] == "" || tags[0] != tags[1] || tags[1] == tags[2] || tags[2] == tags[3] {
		t.Errorf("the tags are %v", tags)
	}
	equal(t, fmt.Sprint(s.requests()[0].GetMeta().GetCapabilities()),
		"[CAPABILITY_CAPABILITIES CAPABILITY_REQUIRED_RESOURCES CAPABILITY_CREDENTIALS CAPABILITY_CONDITIONS CAPABILITY_REQUIRED_SCHEMAS]")
}

var (
	configMaps = schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}
	nodes      = schema.GroupVersionKind{Version: "v1", Kind: "Node"}
)

func reads(t *testing.T) map[schema.GroupVersionKind][]*unstructured.Unstructured {
	return map[schema.GroupVersionKind][]*unstructured.Unstructured{
		configMaps: {
			object(t, `{kind: ConfigMap, metadata: {namespace: a, name: large, labels: {tier: gold}}}`),
			object(t, `{kind: ConfigMap, metadata: {namespace: a, name: small}}`),
			object(t, `{kind: ConfigMap, metadata: {namespace: b, name: large, labels: {tier: gold, zone: one}}}`),
		},
		nodes:                           {object(t, `{kind: Node, metadata: {name: first}}`)},
		{Version: "v1", Kind: "Secret"}: nil,
	}
}

func names(given map[string]*fnv1.Resources) map[string]string {
	all := map[string]string{}
	for name, resources := range given {
		var found []string
		for _, item := range resources.GetItems() {
			each := unstructured.Unstructured{Object: item.GetResource().AsMap()}
			found = append(found, each.GetNamespace()+"/"+each.GetName())
		}
		all[name] = strings.Join(found, " ")
	}
	return all
}

func extraOf(in *request) map[string]*fnv1.Resources {
	//lint:ignore SA1019 older functions use it
	return in.GetExtraResources()
}

func TestRequirementsSelectFromTheReads(t *testing.T) {
	const selectors = `{
  named: {apiVersion: v1, kind: ConfigMap, matchName: large, namespace: b},
  withoutNamespace: {apiVersion: v1, kind: ConfigMap, matchName: large},
  clusterScoped: {apiVersion: v1, kind: Node, matchName: first},
  labelled: {apiVersion: v1, kind: ConfigMap, matchLabels: {labels: {tier: gold}}},
  labelledIn: {apiVersion: v1, kind: ConfigMap, matchLabels: {labels: {tier: gold}}, namespace: a},
  all: {apiVersion: v1, kind: ConfigMap},
  missing: {apiVersion: v1, kind: ConfigMap, matchName: none, namespace: a},
  excluded: {apiVersion: v1, kind: Secret}}`
	want := map[string]string{
		"named": "b/large", "withoutNamespace": "", "clusterScoped": "/first", "labelled": "a/large b/large", "labelledIn": "a/large",
		"all": "a/large a/small b/large", "missing": "", "excluded": "",
	}
	for field, wanted := range map[string][]map[string]string{"resources": {want, {}}, "extraResources": {{}, want}} {
		t.Run(field, func(t *testing.T) {
			s := serve(t, answering(t, "requirements: {"+field+": "+selectors+"}"))
			runner, call := pipeline(t, s)
			call.Reads = reads(t)
			mustRun(t, runner, call)
			equal(t, len(s.requests()), 2)
			equal(t, []map[string]string{names(s.requests()[1].GetRequiredResources()), names(extraOf(s.requests()[1]))}, wanted)
		})
	}
}

func TestARepeatedStepGetsTheSameDesiredStateAndTheNewContext(t *testing.T) {
	const before = `desired: {resources: {earlier: {resource: {kind: A}}}}`
	const second = `requirements: {resources: {second: {apiVersion: v1, kind: ConfigMap, matchName: small, namespace: a}}}`
	s := serve(t, answering(t,
		`{requirements: {resources: {first: {apiVersion: v1, kind: Node}}}, context: {round: 1}, results: [{message: early}]}`,
		`{`+second+`, context: {round: 2}}`,
		`{`+second+`, desired: {resources: {final: {resource: {kind: B}}}}}`))
	runner, call := pipeline(t, serve(t, answering(t, before)), s)
	call.Reads = reads(t)
	call.Steps[1].RequiredResources = map[string][]*unstructured.Unstructured{"given": call.Reads[nodes], "none": nil}
	answer := mustRun(t, runner, call)

	equal(t, len(s.requests()), 3)
	for i, asked := range []map[string]string{{}, {"first": "/first"}, {"second": "a/small"}} {
		asked["given"], asked["none"] = "/first", ""
		equal(t, names(s.requests()[i].GetRequiredResources()), asked)
		equal(t, s.requests()[i].GetDesired(), parse(t, &response{}, before).GetDesired())
		equal(t, s.requests()[i].GetContext().GetFields()["round"].GetNumberValue(), float64(i))
	}
	equal(t, slices.Collect(maps.Keys(answer.Objects)), []string{"final"})
	equal(t, len(answer.Results), 0)
}

func TestRequirementsThatNeverSettleEndAfterSixCalls(t *testing.T) {
	var answers []string
	for i := range 10 {
		answers = append(answers, fmt.Sprintf(`requirements: {resources: {r%d: {apiVersion: v1, kind: Node}}}`, i))
	}
	s := serve(t, answering(t, answers...))
	runner, call := pipeline(t, s)
	call.Reads = reads(t)
	fails[*engine.BadAnswerError](t, runner, call, budget.FunctionRounds.Of)
	equal(t, len(s.requests()), 6)
}

func TestAKindThatIsNotReadSaysWhatToAdd(t *testing.T) {
	runner, call := pipeline(t, serve(t, answering(t, `requirements: {resources: {r: {apiVersion: apps/v1, kind: Deployment}}}`)))
	var trace StepTrace
	runner.Trace = func(of StepTrace) { trace = of }
	fails[*engine.BadAnswerError](t, runner, call, `step "a"`, "apps/v1 Deployment", "spec.pipeline.reads")
	equal(t, trace.RequiredKinds, []schema.GroupVersionKind{{Group: "apps", Version: "v1", Kind: "Deployment"}})
}

func TestRequiredSchemasAreEmptyIfUnknown(t *testing.T) {
	s := serve(t, answering(t, `requirements: {schemas: {known: {apiVersion: v1, kind: Node}, unknown: {apiVersion: v1, kind: Pod}}}`))
	runner, call := pipeline(t, s)
	call.Schemas = map[schema.GroupVersionKind]*spec.Schema{nodes: spec.MapProperty(spec.StringProperty())}
	call.Steps[0].RequiredSchemas = map[string]*spec.Schema{"given": spec.BooleanProperty()}
	mustRun(t, runner, call)
	equal(t, s.requests()[0].GetRequiredSchemas(), parse(t, &request{}, `requiredSchemas: {given: {openapiV3: {type: boolean}}}`).GetRequiredSchemas())
	equal(t, s.requests()[1].GetRequiredSchemas(), parse(t, &request{}, `
requiredSchemas:
  given: {openapiV3: {type: boolean}}
  known: {openapiV3: {type: object, additionalProperties: {type: string}}}
  unknown: {}`).GetRequiredSchemas())
}

func TestAFatalResultEndsTheStepAndThePipeline(t *testing.T) {
	a := serve(t, answering(t, `
requirements: {resources: {r: {apiVersion: v1, kind: Node}}}
results: [{severity: SEVERITY_WARNING, message: odd}, {severity: SEVERITY_FATAL, message: too small}, {severity: SEVERITY_FATAL, message: later}]`))
	b := serve(t, answering(t, `{}`))
	runner, call := pipeline(t, a, b)
	equal(t, failure[*engine.FatalError](t, runner, call), &engine.FatalError{Step: "a", Message: "too small"})
	equal(t, []int{len(a.requests()), len(b.requests())}, []int{1, 0})
}

func TestResultsOfAllStepsKeepSeverityAndAudience(t *testing.T) {
	answer := answerOf(t,
		`results: [{severity: SEVERITY_NORMAL, message: fine, reason: Rendered, target: TARGET_COMPOSITE}, {message: unspecified, reason: not a reason}]`,
		`results: [{severity: SEVERITY_WARNING, message: old, target: TARGET_COMPOSITE_AND_CLAIM}, {severity: 17, message: unknown}]`)
	equal(t, answer.Results, []engine.StepResult{
		{Step: "a", Reason: "Rendered", Message: "fine"}, {Step: "a", Message: "unspecified", Warning: true},
		{Step: "b", Message: "old", Warning: true, ForConsumer: true}, {Step: "b", Message: "unknown", Warning: true},
	})
}

func TestConditionsOfAllStepsAreCollectedAndValid(t *testing.T) {
	answer := answerOf(t,
		`conditions: [{type: Backup, status: STATUS_CONDITION_FALSE, reason: Late}, {type: Quota, status: STATUS_CONDITION_FALSE, reason: Full, message: used up}]`,
		`conditions: [{type: Backup, status: STATUS_CONDITION_TRUE, reason: Done}, {type: not a type}, {type: Other}]`)
	equal(t, answer.Conditions, []engine.Condition{
		{Type: "Backup", Status: "True", Reason: "Done"}, {Type: "Quota", Status: "False", Reason: "Full", Message: "used up"},
		{Type: "Other", Status: "Unknown", Reason: v1alpha1.ReasonFunctionResult},
	})
	if len(answer.Results) != 1 || !strings.Contains(answer.Results[0].Message, "not a type") {
		t.Errorf("the dropped condition is reported as %v", answer.Results)
	}
}

func TestReadinessIsThatOfTheLastStep(t *testing.T) {
	answer := answerOf(t, `desired: {composite: {ready: READY_TRUE}, resources: {open: {ready: READY_TRUE}}}`,
		`desired: {composite: {ready: READY_FALSE}, resources: {up: {ready: READY_TRUE}, down: {ready: READY_FALSE}, open: {}}}`)
	equal(t, []engine.Verdict{answer.Ready, answer.Objects["up"].Ready, answer.Objects["down"].Ready, answer.Objects["open"].Ready},
		[]engine.Verdict{engine.VerdictNotReady, engine.VerdictReady, engine.VerdictNotReady, engine.VerdictNone})
}

func TestTheSmallestPositiveTTLCounts(t *testing.T) {
	equal(t, answerOf(t, `meta: {ttl: 90s}`, `meta: {ttl: 30s}`, `meta: {ttl: 0s}`, `meta: {ttl: -5s}`, `meta: {ttl: 60s}`, `{}`).TTL, 30*time.Second)
	equal(t, answerOf(t, `{}`).TTL, time.Duration(0))
	equal(t, answerOf(t, `meta: {ttl: 315576000000s}`).TTL, maxTTL)
}

func TestWholeNumbersReturnAsIntegers(t *testing.T) {
	runner, call := pipeline(t, serve(t, func(_ context.Context, in *request) (*response, error) {
		return &response{Desired: in.GetObserved()}, nil
	}))
	call.Instance.Object["status"] = map[string]any{"numbers": []any{int64(3), 0.5, int64(-1 << 53), 1e300}}
	equal(t, mustRun(t, runner, call).Status, call.Instance.Object["status"])
}

func TestTheTraceHasWhatEachStepChanged(t *testing.T) {
	runner, call := pipeline(t,
		serve(t, answering(t, `
desired: {composite: {resource: {status: {size: 1}}}, resources: {web: {resource: {kind: A}, ready: READY_FALSE}}}
context: {key: value}
requirements: {resources: {r: {apiVersion: v1, kind: ConfigMap, matchLabels: {labels: {tier: gold}}, namespace: a}}}`)),
		serve(t, answering(t, `results: [{severity: SEVERITY_FATAL, message: broken}]`)))
	call.Reads = reads(t)
	var traces []StepTrace
	runner.Trace = func(trace StepTrace) { trace.Duration = 0; traces = append(traces, trace) }
	fails[*engine.FatalError](t, runner, call)
	empty := State{Resources: map[string]map[string]any{}, Ready: map[string]bool{}, Context: map[string]any{}}
	between := State{
		Resources: map[string]map[string]any{"web": {"kind": "A"}}, Ready: map[string]bool{"web": false},
		Status: map[string]any{"size": int64(1)}, Context: map[string]any{"key": "value"},
	}
	equal(t, traces, []StepTrace{
		{
			Step: "a", Function: "a", Calls: 2, Before: empty, After: between,
			Requirements: []string{"r: v1 ConfigMap with tier=gold in a"}, RequiredKinds: []schema.GroupVersionKind{configMaps},
		},
		{Step: "b", Function: "b", Calls: 1, Before: between, After: empty, Results: []string{"Fatal: broken"}},
	})
}
