package compose_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/test/poll"
)

// produced has data in the provider's workspace, other children in the consumer's, and a template for each of these.
const produced = `
spec:
  schema:
    apiVersion: v1alpha1
    kind: Database
    group: example.org
    spec:
      names: "[]string"
      note: string
    status:
      endpoint: ${string(pipeline.status.endpoint)}
      configs: ${size(configs)}
  pipeline:
    steps:
    - {name: render, function: renderer}
  resources:
  - id: volumes
    target: provider
    holdsData: true
    produced: {apiVersion: v1, kind: ConfigMap, namespace: PROVIDER, keys: ["data-*"]}
  - id: configs
    produced: {apiVersion: v1, kind: ConfigMap}
  - id: copies
    forEach:
    - config: ${configs}
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "copy-${config.metadata.name}"}
`

// function stands in for all steps of a pipeline.
type function struct {
	answer func(*engine.Call) (*engine.Answer, error)
	calls  int
}

func (f *function) Run(_ context.Context, call *engine.Call) (*engine.Answer, error) {
	f.calls++
	return f.answer(call)
}

// edit makes the function answer as byNames does, with a change.
func (f *function) edit(edit func(*engine.Call, *engine.Answer)) {
	f.answer = func(call *engine.Call) (*engine.Answer, error) {
		answer, err := byNames(call)
		edit(call, answer)
		return answer, err
	}
}

func (f *function) fail(err error) {
	f.answer = func(*engine.Call) (*engine.Answer, error) { return nil, err }
}

func desiredMap(name string, data map[string]any) engine.DesiredObject {
	return engine.DesiredObject{Object: &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": name}, "data": data,
	}}}
}

// byNames answers a ConfigMap for each of spec.names, with the name as its key.
func byNames(call *engine.Call) (*engine.Answer, error) {
	answer := &engine.Answer{Objects: map[string]engine.DesiredObject{}, Status: map[string]any{"endpoint": "db:5432"}}
	list, _, err := unstructured.NestedStringSlice(call.Instance.Object, "spec", "names")
	for _, name := range list {
		answer.Objects[name] = desiredMap(name, nil)
	}
	return answer, err
}

func newPipeline(t *testing.T, blueprint string, keys ...any) (*fixture, *function) {
	t.Helper()
	f, fn := newFixture(t, blueprint, names(keys...)), &function{answer: byNames}
	f.composer.Functions = fn
	return f, fn
}

// reconcile is a pass of the controller, in which children may fail.
func (f *fixture) reconcile() *compose.Result {
	f.Helper()
	request := f.request()
	request.Stored = true
	applied, err := f.composer.Apply(f.Context(), request, f.store)
	if err != nil {
		f.Fatal(err)
	}
	request.Instance = applied.Instance
	if _, err := f.composer.Prune(f.Context(), request, applied.Plan, f.store); err != nil {
		f.Fatal(err)
	}
	return applied
}

// update is a user's update, and the pass that follows if it is accepted.
func (f *fixture) update(fields map[string]any) error {
	f.Helper()
	before := f.store.get()
	f.change(fields)
	request := f.request()
	request.Before, request.Stored, request.Admission = before, true, true
	result, err := f.composer.Preflight(f.Context(), request)
	if err != nil {
		f.store.put(before)
		return err
	}
	f.store.put(result.Instance)
	f.reconcile()
	return nil
}

func (f *fixture) expectChildren(volumes int, configs ...string) {
	f.Helper()
	if got := f.configMaps(f.providerNamespace); len(got) != volumes {
		f.Errorf("the provider has %v, want %d", got, volumes)
	}
	if got := f.configMaps(f.consumerNamespace); !slices.Equal(got, configs) {
		f.Errorf("the consumer has %v, want %v", got, configs)
	}
}

func (f *fixture) statusField(name string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(f.store.get().Object, "status", name)
	return value
}

func (f *fixture) expectBlocked(state v1alpha1.Summary, part string) {
	f.Helper()
	if said := fmt.Sprint(f.statusField("conditions")); f.statusField("state") != string(state) || !strings.Contains(said, part) {
		f.Errorf("state %v with %s, want %s with %q", f.statusField("state"), said, state, part)
	}
}

func (f *fixture) expectInvalid(parts ...string) {
	f.Helper()
	status := f.refused()
	if status.Code != http.StatusUnprocessableEntity || len(status.Details.Causes) != 1 ||
		slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(status.Details.Causes[0].Message, part) }) {
		f.Errorf("got %d %v, want 422 with one cause that has %q", status.Code, status.Details.Causes, parts)
	}
}

func TestProducedChildrenAreOrdinaryChildren(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "data-1")
	f.admit()
	f.nothingWritten()
	f.apply()
	f.expectChildren(1, "a", "copy-a")
	if f.statusField("endpoint") != "db:5432" || f.statusField("configs") != int64(1) || f.statusField("state") != "ACTIVE" {
		t.Errorf("status is %v", f.store.get().Object["status"])
	}
	volume, row := f.child("volumes"), rows(t, f.store.get())["volumes"][0]
	if row.ProducedKey != "data-1" || row.UID != volume.UID || !strings.HasPrefix(volume.Name, "data-1-") ||
		volume.Annotations[v1alpha1.AnnotationProducedKey] != "data-1" || volume.Labels[v1alpha1.LabelComposite] != "db" {
		t.Errorf("row %+v for %+v", row, volume.ObjectMeta)
	}

	calls, writes := fn.calls, f.store.writes
	f.expectOnlyReads()
	if fn.calls != calls+1 || f.store.writes != writes {
		t.Errorf("an idle pass made %d calls and %d writes", fn.calls-calls, f.store.writes-writes)
	}

	f.remove(f.consumerNamespace, "a")
	f.reconcile()
	f.expectChildren(1, "a", "copy-a")
	if err := f.update(names("b")); err != nil {
		t.Fatal(err)
	}
	f.reconcile()
	f.expectChildren(0, "b", "copy-b")
}

func TestAnEmptyAnswerLosesNothing(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "data-1")
	f.write()
	fn.answer = func(*engine.Call) (*engine.Answer, error) { return &engine.Answer{}, nil }
	for range 2 {
		f.reconcile()
		f.expectChildren(1, "a", "copy-a")
		f.expectBlocked(v1alpha1.SummaryError, "the answer has no objects")
	}
	if f.statusField("endpoint") != "db:5432" || f.statusField("configs") != int64(1) {
		t.Errorf("status is %v", f.store.get().Object["status"])
	}
	if err := f.update(map[string]any{"note": "unrelated"}); !apierrors.IsInvalid(err) {
		t.Errorf("an update that is not the cause: %v", err)
	}
	f.program.Revision = 2
	f.expectInvalid("the answer has no objects")
	f.program.Revision = 0
	f.expectChildren(1, "a", "copy-a")

	fn.answer = byNames
	f.reconcile()
	f.expectBlocked(v1alpha1.SummaryActive, "")
	if err := f.update(names()); err != nil {
		t.Fatal(err)
	}
	f.reconcile()
	f.expectChildren(0)
	f.expectBlocked(v1alpha1.SummaryActive, "")
}

func TestDataThatAFunctionDropsByItselfIsKeptAndTakenBack(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "b", "data-1")
	f.write()
	uid := f.child("volumes").UID
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		delete(answer.Objects, "b")
		delete(answer.Objects, "data-1")
	})
	if err := f.update(map[string]any{"note": "unrelated"}); err != nil {
		t.Fatal(err)
	}
	f.reconcile()
	f.expectChildren(1, "a", "copy-a")
	if row := rows(t, f.store.get())["volumes"][0]; row.State != v1alpha1.StateOrphaned {
		t.Errorf("row is %+v", row)
	}

	fn.edit(func(_ *engine.Call, answer *engine.Answer) { answer.Objects["data-1"].Object.SetName("other") })
	f.reconcile()
	if row := rows(t, f.store.get())["volumes"][0]; row.State != v1alpha1.StateReady || f.child("volumes").UID != uid {
		t.Errorf("row is %+v, want the child with UID %s", row, uid)
	}
}

func TestAnUpdateIsNotBlamedForAFunctionThatHasChangedSinceItsCachedAnswer(t *testing.T) {
	for name, remaining := range map[string][]string{"one object less": {"a"}, "no object": nil} {
		t.Run(name, func(t *testing.T) {
			f, fn := newPipeline(t, produced, "a", "data-1")
			cache, answer := map[string]*engine.Answer{}, byNames
			fn.answer = func(call *engine.Call) (_ *engine.Answer, err error) {
				if cache[call.Hash] == nil || call.Fresh {
					cache[call.Hash], err = answer(call)
				}
				return cache[call.Hash], err
			}
			f.write()
			f.reconcile()
			answer = func(call *engine.Call) (*engine.Answer, error) {
				all, err := byNames(call)
				maps.DeleteFunc(all.Objects, func(key string, _ engine.DesiredObject) bool { return !slices.Contains(remaining, key) })
				return all, err
			}
			if err := f.update(map[string]any{"note": "unrelated"}); apierrors.IsInvalid(err) != (remaining == nil) {
				t.Errorf("the update: %v", err)
			}
			f.reconcile()
			f.expectChildren(1, "a", "copy-a")
		})
	}
}

func TestAnUpdateDeletesNoDataIfTheFunctionFailsForTheEarlierSpec(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "data-1")
	f.write()
	fn.answer = func(call *engine.Call) (*engine.Answer, error) {
		answer, err := byNames(call)
		if _, isEarlier := answer.Objects["data-1"]; isEarlier {
			return nil, &engine.UnavailableError{Step: "render", Message: "no answer", Cause: io.EOF}
		}
		return answer, err
	}
	f.succeeds(f.update(names("a")))
	f.reconcile()
	f.expectOrphaned("volumes", v1alpha1.CauseNoConsent)
}

func TestAChildIsObservedUnderANewKeyBeforeItIsWritten(t *testing.T) {
	f, fn := newPipeline(t, produced)
	key := "data-old"
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		password := strconv.Itoa(fn.calls)
		if observed := call.Children[key]; observed != nil {
			password, _, _ = unstructured.NestedString(observed.Object, "data", "password")
		}
		answer.Objects[key] = desiredMap("login", map[string]any{"password": password})
	})
	f.write()
	before := f.child("volumes")
	key = "data-new"
	for range 2 {
		f.reconcile()
		after, row := f.child("volumes"), rows(t, f.store.get())["volumes"][0]
		if after.UID != before.UID || after.Data["password"] != before.Data["password"] || row.ProducedKey != key || row.State != v1alpha1.StateReady {
			t.Errorf("%v has become %v, with the row %+v", before.Data, after.Data, row)
		}
	}
}

func TestAFieldThatAProducedKindLacksIsNamed(t *testing.T) {
	f, fn := newPipeline(t, produced, "data-1")
	misspelt := func(_ *engine.Call, answer *engine.Answer) { answer.Objects["data-1"].Object.Object["dta"] = "x" }
	fn.edit(misspelt)
	f.expectInvalid("dta")

	fn.answer = byNames
	f.write()
	fn.edit(misspelt)
	if err := f.update(map[string]any{"note": "x"}); !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), "dta") {
		t.Errorf("an update: %v", err)
	}
}

func TestNoFunctionIsCalledWhileAChildIsUnreadable(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "b", "data-1")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		if call.Children["data-1"] == nil {
			delete(answer.Objects, "b")
		}
	})
	f.write()
	f.expectChildren(1, "a", "b", "copy-a", "copy-b")
	f.providerProxy.Fail(failing(func(*http.Request) bool { return true }))
	calls := fn.calls
	if result := f.reconcile(); result.Err == nil || fn.calls != calls {
		t.Errorf("error %v after %d calls", result.Err, fn.calls-calls)
	}
	f.expectChildren(1, "a", "b", "copy-a", "copy-b")
	if f.statusField("endpoint") != "db:5432" {
		t.Errorf("status is %v", f.store.get().Object["status"])
	}
}

func TestNothingIsPrunedWhileTheAnswerIsIncomplete(t *testing.T) {
	for name, incomplete := range map[string]func(*engine.Answer){
		"the composite is not ready": func(answer *engine.Answer) { answer.Ready = engine.VerdictNotReady },
		"another node is not written": func(answer *engine.Answer) {
			answer.Objects["data-1"] = desiredMap("data-1", map[string]any{"no key": "x"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, fn := newPipeline(t, produced, "a", "b")
			f.write()
			fn.edit(func(_ *engine.Call, answer *engine.Answer) { delete(answer.Objects, "b"); incomplete(answer) })
			f.reconcile()
			f.reconcile()
			f.expectChildren(0, "a", "b", "copy-a", "copy-b")
			if row := rows(t, f.store.get())["configs"][1]; !strings.Contains(row.Message, "is kept until") || engine.IsReady(f.store.get()) {
				t.Errorf("row is %+v, and the state %v", row, f.statusField("state"))
			}
			fn.edit(func(_ *engine.Call, answer *engine.Answer) { delete(answer.Objects, "b") })
			f.reconcile()
			f.reconcile()
			f.expectChildren(0, "a", "copy-a")
		})
	}
}

func TestAKnownKeyKeepsItsName(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "data-1", "data-2")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		answer.Objects["data-2"].Object.SetName("")
		for key, observed := range call.Children { // with all that an API server adds
			answer.Objects[key] = engine.DesiredObject{Object: observed}
		}
	})
	f.write()
	f.reconcile()
	f.expectChildren(2, "a", "copy-a")
	before := f.configMaps(f.providerNamespace)
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		for key, desired := range answer.Objects {
			desired.Object.SetName("renamed-" + key)
			desired.Object.SetNamespace("kube-system")
		}
	})
	f.reconcile()
	f.expectChildren(2, "a", "copy-a")
	if after := f.configMaps(f.providerNamespace); !slices.Equal(before, after) || !strings.HasPrefix(after[1], "db-") {
		t.Errorf("the provider had %v, and has %v", before, after)
	}
}

func TestAFunctionThatIsDownIsTemporary(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "data-1")
	f.write()
	fn.fail(&engine.UnavailableError{Step: "render", Message: "no answer", Cause: errors.New("dial 10.1.2.3")})
	if err := f.update(names("b")); !apierrors.IsServiceUnavailable(err) || !plane.IsTransient(err) ||
		!strings.Contains(err.Error(), `step "render": no answer`) || strings.Contains(err.Error(), "10.1.2.3") {
		t.Errorf("an update gives %v", err)
	}
	calls := fn.calls
	if result := f.reconcile(); result.Err == nil || fn.calls != calls+1 {
		t.Errorf("error %v after %d calls", result.Err, fn.calls-calls)
	}
	f.expectChildren(1, "a", "copy-a")
	if row := rows(t, f.store.get())["configs"][0]; f.statusField("endpoint") != "db:5432" || row.Reason != v1alpha1.ReasonFunctionUnavailable ||
		condition(t, f.store.get(), v1alpha1.ConditionStalled) != "" {
		t.Errorf("status is %v", f.store.get().Object["status"])
	}

	instance := f.store.get()
	instance.SetDeletionTimestamp(new(metav1.Now()))
	f.store.put(instance)
	calls = fn.calls
	f.apply()
	var done bool
	for range 3 {
		done = done || f.teardown()
	}
	if !done || fn.calls != calls {
		t.Errorf("teardown is done: %v, after %d calls", done, fn.calls-calls)
	}
	f.expectChildren(0)
}

func TestAFatalResultIsReportedOnce(t *testing.T) {
	f, fn := newPipeline(t, produced, "a", "data-1")
	fatal := &engine.FatalError{Step: "render", Message: "size is too small"}
	fn.fail(fatal)
	f.expectInvalid(`step "render": size is too small`)
	f.nothingWritten()

	fn.answer = byNames
	f.write()
	fn.fail(fatal)
	if result := f.reconcile(); result.Err != nil || len(result.Warnings) != 1 || result.Again != compose.MinTTL {
		t.Errorf("error %v, warnings %v, again after %v", result.Err, result.Warnings, result.Again)
	}
	f.expectChildren(1, "a", "copy-a")
	if blocked := f.statusField(v1alpha1.FieldBlockedBy); blocked != fatal.Error() || condition(t, f.store.get(), v1alpha1.ConditionStalled) != "True" {
		t.Errorf("status is %v", f.store.get().Object["status"])
	}
}

func TestOutputThatDoesNotSettleIsNamed(t *testing.T) {
	for name, vary := range map[string]func(call *engine.Call, answer *engine.Answer, n string){
		"a random value": func(_ *engine.Call, answer *engine.Answer, n string) {
			answer.Objects["data-1"] = desiredMap("data-1", map[string]any{"password": n})
		},
		"a random key": func(_ *engine.Call, answer *engine.Answer, n string) {
			answer.Objects["data-x"+n] = desiredMap("", nil)
		},
		"always one more": func(call *engine.Call, answer *engine.Answer, n string) {
			for key := range call.Children {
				answer.Objects[key] = desiredMap("", nil)
			}
			answer.Objects["data-x"+n] = desiredMap("", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, fn := newPipeline(t, produced, "data-1")
			varying := func(call *engine.Call, answer *engine.Answer) { vary(call, answer, strconv.Itoa(fn.calls)) }
			fn.edit(varying)
			f.expectInvalid("output does not settle")
			f.nothingWritten()

			fn.answer = byNames
			f.write()
			fn.edit(varying)
			rejectWrites := func(_ http.ResponseWriter, request *http.Request) bool {
				if request.Method != http.MethodGet && request.URL.Query().Get("dryRun") == "" {
					t.Errorf("a pass sends %s %s", request.Method, request.URL.Path)
				}
				return false
			}
			f.providerProxy.Fail(rejectWrites)
			for range 2 {
				f.reconcile()
				f.expectBlocked(v1alpha1.SummaryError, "output does not settle")
			}
		})
	}
}

func TestAnswersThatGrowSettle(t *testing.T) {
	f, fn := newPipeline(t, produced)
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		for i := range min(len(call.Children)+1, 6) {
			answer.Objects["data-"+strconv.Itoa(i)] = desiredMap("", map[string]any{"members": strconv.Itoa(len(call.Children))})
		}
	})
	f.admit()
	if row := rows(t, f.store.get())["volumes"][0]; row.UID != "" || row.State != v1alpha1.StatePending {
		t.Errorf("after two dry runs, the row is %+v", row)
	}
	f.apply()
	f.expectChildren(6)
	for _, name := range f.configMaps(f.providerNamespace) {
		if got, err := f.client.CoreV1().ConfigMaps(f.providerNamespace).Get(t.Context(), name, metav1.GetOptions{}); err != nil || got.Data["members"] != "6" {
			t.Errorf("%s has %v: %v", name, got.Data, err)
		}
	}
}

func TestAnObjectMayBeInvalidUntilAnotherExists(t *testing.T) {
	f, fn := newPipeline(t, produced, "data-1")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		key := "<no value>"
		if first := call.Children["data-1"]; first != nil {
			key = first.GetName()
		}
		answer.Objects["data-2"] = desiredMap("", map[string]any{key: "x"})
	})
	f.write()
	f.expectChildren(2)
}

func TestValuesPassThroughTheStatusInOneRequest(t *testing.T) {
	f, fn := newPipeline(t, produced, "a")
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		if endpoint, found, _ := unstructured.NestedString(call.Instance.Object, "status", "endpoint"); found {
			answer.Objects["b"] = desiredMap("b", map[string]any{"endpoint": endpoint})
		}
	})
	f.write()
	f.expectChildren(0, "a", "b", "copy-a", "copy-b")
}

func TestReadinessConditionsResultsAndTTL(t *testing.T) {
	f, fn := newPipeline(t, produced, "a")
	ready, ttl := engine.VerdictNotReady, time.Millisecond
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		answer.Objects["a"] = engine.DesiredObject{Object: answer.Objects["a"].Object, Ready: ready}
		answer.TTL, answer.Conditions = ttl, []engine.Condition{
			{Type: "Backed", Status: "False", Reason: "First"}, {Type: "Backed", Status: "True", Reason: "Last"}, {Type: "Ready", Status: "True"},
		}
		answer.Results = []engine.StepResult{
			{Step: "render", Message: "size is deprecated", Warning: true, ForConsumer: true},
			{Step: "render", Message: "internal", Warning: true}, {Step: "render", Message: "done", ForConsumer: true},
		}
	})
	result := f.write()
	if !slices.Equal(result.Warnings, []string{`step "render": size is deprecated`}) || result.Again != compose.MinTTL {
		t.Errorf("warnings %v, again after %v", result.Warnings, result.Again)
	}
	f.expectBlocked(v1alpha1.SummaryInProgress, "says the pipeline")
	if condition(t, result.Instance, "Backed") != "True" || condition(t, result.Instance, "Ready") != "False" {
		t.Errorf("conditions are %v", f.statusField("conditions"))
	}
	ready, ttl = engine.VerdictNone, time.Hour
	if result := f.reconcile(); result.Again != time.Hour || !engine.IsReady(result.Instance) {
		t.Errorf("state %v, again after %v", f.statusField("state"), result.Again)
	}
	fn.edit(func(_ *engine.Call, answer *engine.Answer) { answer.Ready = engine.VerdictNotReady })
	f.reconcile()
	f.expectBlocked(v1alpha1.SummaryInProgress, "the pipeline reports")
	if condition(t, f.store.get(), "Backed") != "" {
		t.Errorf("conditions are %v", f.statusField("conditions"))
	}
}

// ownEvents writes events to the test's API server.
type ownEvents struct{}

func (ownEvents) Config(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (*rest.Config, error) {
	return rest.CopyConfig(server.Admin), nil
}

func TestResultsBecomeEventsWhenTheyChange(t *testing.T) {
	f, fn := newPipeline(t, produced, "a")
	f.composer.Events = events.New(ownEvents{}, unaccepted(""))
	go f.composer.Events.Run(t.Context())
	result := engine.StepResult{Step: "render", Message: "first", ForConsumer: true}
	fn.edit(func(_ *engine.Call, answer *engine.Answer) {
		answer.Results = []engine.StepResult{{Step: "render", Message: "internal"}, result}
	})
	f.write()
	f.reconcile()
	result.Reason, result.Message, result.Warning = "Deprecated", "second", true
	f.reconcile()

	var got []string
	err := poll.Within(time.Minute).Until(t.Context(), func() error {
		list, err := f.client.CoreV1().Events(f.consumerNamespace).List(t.Context(), metav1.ListOptions{})
		if got = nil; err != nil {
			return err
		}
		for _, event := range list.Items {
			got = append(got, fmt.Sprintf("%s %s %dx %s", event.Type, event.Reason, event.Count, event.Message))
		}
		slices.Sort(got)
		return poll.Want(len(got) >= 2, "events are missing") // they are written in order
	})
	if want := []string{`Normal FunctionResult 1x step "render": first`, `Warning Deprecated 1x step "render": second`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("events are %q: %v", got, err)
	}
}

func TestAProducedChildTakesNoObjectOfOthers(t *testing.T) {
	f, fn := newPipeline(t, produced, "a")
	f.write()
	f.put(f.consumerNamespace, "theirs", nil, map[string]string{"owner": "somebody"})
	if err := f.update(names("a", "theirs")); !apierrors.IsAlreadyExists(err) {
		t.Errorf("an update gives %v", err)
	}
	fn.edit(func(_ *engine.Call, answer *engine.Answer) { answer.Objects["b"] = desiredMap("theirs", nil) })
	f.reconcile()
	if row := rows(t, f.store.get())["configs"][1]; row.Reason != v1alpha1.ReasonNameTaken || row.UID != "" {
		t.Errorf("row is %+v", row)
	}
}

func TestChangesHideWhatAPipelineMayHaveCopiedFromASecret(t *testing.T) {
	const secret = "  - id: token\n    template: {apiVersion: v1, kind: Secret, metadata: {name: token}, stringData: {key: hunter2}}\n"
	for name, test := range map[string]struct {
		blueprint string
		hidden    bool
	}{
		"no Secret":         {produced, false},
		"credentials":       {strings.Replace(produced, "function: renderer", "function: renderer, credentials: {api: token}", 1) + secret, true},
		"a read":            {strings.Replace(produced, "    steps:", "    reads: [token]\n    steps:", 1) + secret, true},
		"a produced Secret": {produced + "  - {id: logins, produced: {apiVersion: v1, kind: Secret}}\n", true},
	} {
		t.Run(name, func(t *testing.T) {
			f, fn := newPipeline(t, test.blueprint)
			fn.edit(func(_ *engine.Call, answer *engine.Answer) {
				answer.Objects["a"] = desiredMap("a", map[string]any{"copy": "hunter2"})
			})
			changes, _ := f.changes()
			at := slices.IndexFunc(changes.Children, func(change v1alpha1.ChildChange) bool { return change.ID == "configs" })
			shown := slices.ContainsFunc(changes.Children[at].Fields, func(field v1alpha1.FieldChange) bool { return strings.Contains(string(field.New), "hunter2") })
			if slices.ContainsFunc(changes.Children[at].Fields, func(field v1alpha1.FieldChange) bool { return strings.HasPrefix(field.Path, "metadata") }) {
				t.Errorf("marks are listed: %+v", changes.Children[at].Fields)
			}
			if shown == test.hidden || changes.Children[at].Action != v1alpha1.ActionCreate {
				t.Errorf("the value is shown: %v, in %+v", shown, changes.Children[at])
			}
		})
	}
}

func TestAPipelineWithoutProducedResourcesCanRejectAWrite(t *testing.T) {
	head, _, _ := strings.Cut(produced, "      configs:")
	f, fn := newPipeline(t, head+"  pipeline: {steps: [{name: check, function: checker}]}\n")
	fn.fail(&engine.FatalError{Step: "check", Message: "no"})
	f.expectInvalid(`step "check": no`)
	fn.answer = byNames
	if f.write(); f.statusField("endpoint") != "db:5432" {
		t.Errorf("status is %v", f.store.get().Object["status"])
	}
	f.composer = compose.New(f.planes, nil)
	if result := f.reconcile(); result.Err == nil {
		t.Error("no retry without functions")
	}
	f.expectBlocked(v1alpha1.SummaryError, "can't call functions")
}

// inventPassword makes a function that takes its password from the child data-1 if it sees that, and copies it to the child a.
func inventPassword(fn *function) {
	fn.edit(func(call *engine.Call, answer *engine.Answer) {
		password := "invented-for-" + string(call.Instance.GetUID())
		if observed := call.Children["data-1"]; observed != nil {
			password, _, _ = unstructured.NestedString(observed.Object, "data", "password")
		}
		answer.Objects["data-1"] = desiredMap("login", map[string]any{"password": password})
		answer.Objects["a"] = desiredMap("a", map[string]any{"password": password})
	})
}

func TestAFunctionSeesKeptDataBeforeANewInstanceTakesItBack(t *testing.T) {
	for name, create := range map[string]func(*fixture){
		"a request": func(f *fixture) {
			seen := f.admit().Seen
			request := f.request()
			request.Seen, request.Admission = seen, true
			if _, err := f.composer.Apply(f.Context(), request, f.store); err != nil {
				f.Fatal(err)
			}
		},
		"a pass after a crash": func(f *fixture) { f.admit(); f.reconcile() },
		"a pass alone":         func(f *fixture) { f.reconcile() },
	} {
		t.Run(name, func(t *testing.T) {
			f, fn := newPipeline(t, produced)
			inventPassword(fn)
			next := f.store.get()
			f.write()
			kept := f.child("volumes")
			f.remove(f.consumerNamespace, "a")
			f.remove(f.consumerNamespace, "copy-a")

			next.SetUID("successor-" + next.GetUID())
			f.store.put(next)
			writesInvented := func(_ http.ResponseWriter, request *http.Request) bool {
				body, _ := io.ReadAll(request.Body)
				request.Body = io.NopCloser(bytes.NewReader(body))
				if request.URL.Query().Get("dryRun") == "" && bytes.Contains(body, []byte("invented-for-successor")) {
					t.Errorf("%s %s has a new password", request.Method, request.URL.Path)
				}
				return false
			}
			f.providerProxy.Fail(writesInvented)
			f.consumerProxy.Fail(writesInvented)
			create(f)
			for _, id := range []string{"volumes", "configs"} {
				if got := f.child(id).Data["password"]; got != kept.Data["password"] {
					t.Errorf("%s has the password %q, want %q", id, got, kept.Data["password"])
				}
			}
			if f.child("volumes").UID != kept.UID || !engine.IsReady(f.store.get()) {
				t.Errorf("the child was not taken back: %v", f.store.get().Object["status"])
			}
		})
	}
}

func TestAFunctionDoesNotSeeAnObjectThatTheInstanceMayNotTake(t *testing.T) {
	f, fn := newPipeline(t, produced, "theirs")
	f.put(f.consumerNamespace, "theirs", nil, map[string]string{"owner": "somebody"})
	fn.edit(func(call *engine.Call, _ *engine.Answer) {
		if len(call.Children) > 0 {
			t.Errorf("the function sees %v", call.Children)
		}
	})
	if status := f.refused(); status.Code != http.StatusConflict {
		t.Errorf("got %v", status)
	}
	f.reconcile()
}

func TestTwoKeysOfOneObjectAreNamed(t *testing.T) {
	f, fn := newPipeline(t, produced, "a")
	fn.edit(func(_ *engine.Call, answer *engine.Answer) { answer.Objects["twin"] = desiredMap("a", nil) })
	f.expectInvalid(`the keys "a" and "twin"`)
}
