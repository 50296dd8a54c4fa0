package operations

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

const (
	onRequest        = "suspend: true, backoffLimit: 0, "
	writesConfigMaps = "writes: [{namespace: NS, " + ofConfigMaps + "}], "
	job              = "{apiVersion: batch/v1, kind: Job, spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}"
)

var anyRun = v1alpha1.RunRequest{}

func TestAFunctionGetsWhatCrossplaneSends(t *testing.T) {
	s := start(t)
	s.put(secrets, "{apiVersion: v1, kind: Secret, metadata: {name: token, namespace: NS}, stringData: {key: hunter2-hunter2}}")
	s.put(configMaps, configMap("sizes", "large: '9'"))
	s.answersBy(func(_ context.Context, request *fnv1.RunFunctionRequest) string {
		if request.GetInput() == nil {
			return returning(configMap("report", "size: '"+request.GetContext().GetFields()["size"].GetStringValue()+"'"))
		}
		return fmt.Sprintf(`{requirements: {resources: {sizes: {%s, namespace: NS, matchName: sizes}}}, context: {size: %q}, output: {used: [%s], count: 2},
			results: [{severity: SEVERITY_NORMAL, message: done, target: TARGET_COMPOSITE_AND_CLAIM}, {severity: SEVERITY_WARNING, message: internal}]}`,
			ofConfigMaps, fieldOf(required(request, "sizes"), "data", "large"), request.GetCredentials()["api"].GetCredentialData().GetData()["key"])
	})
	s.create(writesConfigMaps + `steps: [{name: ask, function: f, input: {a: b}, credentials: {api: token}}, {name: write, function: f}],
		reads: [{id: token, apiVersion: v1, kind: Secret, namespace: NS, name: token}, {id: sizes, namespace: NS, ` + ofConfigMaps + `}]`)
	s.awaitCondition(v1alpha1.ConditionSucceeded, "Succeeded")
	s.awaitPass()

	s.equal(s.states(), "Succeeded")
	s.equal(s.contents(), "report=map[size:9] sizes=map[large:9]")
	run, first := s.runs()[0], s.calls()[0]
	s.equal(first.GetObserved() == nil, true)
	s.contains(asJSON(first.GetContext().AsMap()), run.Name, `"dryRun":false`)
	s.equal(asJSON(run.Status.Outputs), `[{"step":"ask","output":{"count":2,"used":["(secret)"]}}]`)
	s.equal(eventForConsumer(run).Message, `the provider's operation "op" has succeeded; done`)
	s.equal([]any{len(s.calls()), len(run.Status.Results), run.Status.Attempts, run.Status.Writes[0].Written}, []any{3, 2, int32(1), true})
}

func TestNothingIsWrittenUnlessAllDryRunsPass(t *testing.T) {
	s := start(t)
	s.put(configMaps, configMap("theirs", "a: b"))
	s.create(onRequest + "writes: [{namespace: NS, holdsData: false, " + ofConfigMaps + "}, {namespace: NS, apiVersion: v1, kind: Secret}]")
	for answer, want := range map[string]string{
		returning(configMap("good", ""), configMap("bad", "'a b': c")):                          `ConfigMap "NS/bad"`,
		returning(configMap("good", ""), configMap("theirs", "a: c")):                           "it exists, and is neither",
		returning(configMap("good", ""), configMap("good", "")):                                 "twice",
		returning(configMap("good", ""), job):                                                   "spec.writes has no entry",
		returning(configMap("large", "a: "+strings.Repeat("x", budget.RunObjectBytes.Default))): budget.RunObjectBytes.Of,
		returning("{apiVersion: v1, kind: Secret, immutable: hunter2, data: {a: YQ==}}"):        "the server has answered",
		"results: [{severity: SEVERITY_FATAL, message: no quorum}]":                             "no quorum",
		"requirements: {resources: {a: {apiVersion: v1, kind: Pod, matchName: a}}}":             "add that kind to spec.reads",
	} {
		s.answers(answer)
		run := s.run(anyRun)
		s.equal(run.Status.State, v1alpha1.RunFailed)
		s.contains(run.Status.Message, want)
		s.equal(strings.Contains(asJSON(run), "hunter2"), false)
		s.equal(s.contents(), "theirs=map[a:b]")
	}
	s.answers(returning(configMap("good", "")))
	run := s.run(v1alpha1.RunRequest{DryRun: true})
	s.equal([]any{run.Status.State, len(run.Status.Writes), run.Status.Writes[0].Written}, []any{v1alpha1.RunSucceeded, 1, false})

	s.remove(metav1.DeleteOptions{})
	s.await("null", func() string { return asJSON(s.operation()) })
	s.equal(s.contents(), "theirs=map[a:b]")
}

// failing answers real writes of a resource with 503.
func (s *setup) failing(method, resource string) {
	s.proxy.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		fails := r.Method == method && strings.Contains(r.URL.Path, "/"+resource) && !r.URL.Query().Has("dryRun")
		if fails {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return fails
	})
}

func TestARetryAfterARestartReusesTheAnswerAndShowsNoSecret(t *testing.T) {
	s := prepare(t)
	stop := s.replica()
	s.answers(returning(configMap("first", ""), "{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: hunter2-hunter2}}") + "output: {is: hunter2-hunter2}")
	s.failing(http.MethodPost, "secrets")
	s.create("writes: [{namespace: NS, " + ofConfigMaps + "}, {namespace: NS, apiVersion: v1, kind: Secret}]")
	s.await("true", func() string {
		runs := s.runs()
		return fmt.Sprint(len(runs) == 1 && runs[0].Status.NextAttemptTime != nil)
	})
	stop()
	waiting := s.runs()[0]
	if shown := asJSON(waiting) + string(waiting.Status.Answer); strings.Contains(shown, "hunter2") || strings.Contains(shown, "127.0.0.1") || waiting.Status.Answer == nil {
		t.Fatal(shown)
	}

	s.proxy.Fail(nil)
	s.replica()
	s.await("Succeeded", s.states)
	run := s.runs()[0]
	s.equal([]any{len(s.calls()), run.Status.Attempts > 1, run.Status.Answer == nil}, []any{1, true, true})
	s.equal(string(operationplan.DataOf(&s.objects(secrets)[0])["password"]), "hunter2-hunter2")
}

func TestARunForAllInstancesWritesToTheirOwnPlaces(t *testing.T) {
	s := start(t)
	isolated := engine.Isolation{Provider: provider, Consumer: "alpha"}.Namespace(s.namespace)
	s.put(namespaces, "{apiVersion: v1, kind: Namespace, metadata: {name: "+isolated+"}}")
	s.instance("alpha/one", "tier: gold", "ready: true")
	s.instance("alpha/unready", "tier: gold", "")
	s.instance("alpha/paused", "tier: gold", "ready: true")
	s.edit("alpha/paused", "true", "metadata", "annotations", v1alpha1.AnnotationPaused)
	s.instance("alpha/unselected", "", "ready: true")
	s.instance("wary/two", "tier: gold", "ready: true")
	s.answers(returning(strings.Replace(job, "spec:", "metadata: {name: backup, namespace: default}, spec:", 1),
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: note, labels: {krop.opendefense.cloud/instance-uid: a}, finalizers: [a/b]}}"))
	s.create(`for: {blueprint: databases, selector: {matchLabels: {tier: gold}}}, when: "${object.spec.ready}",
		writes: [{target: host, apiVersion: batch/v1, kind: Job}, {target: consumer, ` + ofConfigMaps + `}]`)
	s.await("Succeeded one:Succeeded two:Skipped", s.states)

	for _, run := range s.runs() {
		if run.Spec.Parent == "" {
			s.equal(*run.Status.Instances, v1alpha1.RunProgress{Total: 4, Succeeded: 1, Skipped: 3})
			s.contains(run.Status.Message, "skipped 1 instance: spec.when is false, or reads a field", "1 instance: the instance is paused", "1 instance: the consumer has not accepted")
		}
	}
	s.equal([]any{len(s.calls()), required(s.calls()[0], operationplan.WatchedResource).GetName()}, []any{1, "one"})
	note := s.objects(configMaps)[0]
	s.equal([]any{note.GetName(), engine.Marked(&note), len(note.GetFinalizers())}, []any{"note", false, 0})
	created, err := s.client.Resource(jobs).Namespace(isolated).List(s.ctx, metav1.ListOptions{})
	s.must(err)
	s.contains(created.Items[0].GetName(), "backup-")
}

func TestARunForAllInstancesWorksOnAFewAndStopsAfterTooManyFailures(t *testing.T) {
	s := start(t)
	for i := range 20 {
		s.instance(fmt.Sprintf("consumer%d/db", i), "", "")
	}
	var running, excess atomic.Int32
	s.answersBy(func(context.Context, *fnv1.RunFunctionRequest) string {
		if running.Add(1) > 2 {
			excess.Add(1)
		}
		defer running.Add(-1)
		return "results: [{severity: SEVERITY_FATAL, message: broken}]"
	})
	s.create(onRequest + "parallelism: 2, for: {blueprint: databases, maxFailures: 3}")
	run := s.run(anyRun)
	s.contains(run.Status.Message, "instances not started", "broken")
	if failed := run.Status.Instances.Failed; run.Status.State != v1alpha1.RunFailed || failed < 4 || failed > 5 || excess.Load() > 0 {
		t.Errorf("%d calls too many, and %s", excess.Load(), asJSON(run))
	}
}

func TestARunForAllInstancesGoesOnAfterARestart(t *testing.T) {
	s := prepare(t)
	for i := range 6 {
		s.instance(fmt.Sprintf("consumer%d/db", i), "", "")
	}
	s.answersBy(func(ctx context.Context, _ *fnv1.RunFunctionRequest) string {
		if len(s.calls()) == 4 {
			<-ctx.Done()
		}
		return returning(configMap("backup", ""))
	})
	stop := s.replica()
	s.create(forAll + writesConfigMaps + "parallelism: 1")
	s.awaitCalls(4)
	stop()
	s.replica()
	s.await("Succeeded"+strings.Repeat(" db:Succeeded", 6), s.states)
	s.equal([]int{len(s.calls()), len(s.objects(configMaps))}, []int{7, 6})
}

func TestNothingIsWrittenForAnInstanceThatIsDeletedOrPausedDuringTheCall(t *testing.T) {
	s := start(t)
	s.instance("alpha/deleted", "", "")
	s.instance("alpha/paused", "", "")
	released := make(chan struct{})
	s.answersBy(func(ctx context.Context, _ *fnv1.RunFunctionRequest) string {
		select {
		case <-released:
		case <-ctx.Done():
		}
		return returning(configMap("backup", ""))
	})
	s.create(forAll + writesConfigMaps + "parallelism: 2")
	s.awaitCalls(2)
	s.must(s.instances.Delete(s.ctx, s.instanceKey("alpha/deleted")))
	s.edit("alpha/paused", "true", "metadata", "annotations", v1alpha1.AnnotationPaused)
	close(released)
	s.await("Succeeded deleted:Skipped paused:Skipped", s.states)
	s.equal(s.contents(), "")
}

func TestAPatchOfAChildRemovesNoField(t *testing.T) {
	s := start(t)
	child := s.put(secrets, "{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: NS}, data: {user: YQ==}}")
	s.instance("alpha/db", "", "", v1alpha1.ComposedResource{
		ID: "login", Target: v1alpha1.TargetProvider, APIVersion: "v1", Kind: "Secret", Resource: "secrets", Namespace: s.namespace, Name: "login", UID: child.GetUID(),
	})
	s.create(onRequest + forAll + `successfulRunsHistoryLimit: 1, writes: [{apiVersion: v1, kind: Secret, holdsData: false}],
		reads: [{id: login, child: login, apiVersion: v1, kind: Secret}], steps: [{name: a, function: f, credentials: {db: login}}]`)
	for _, key := range []string{"first", "second", "second"} {
		s.answers(returning("{apiVersion: v1, kind: Secret, metadata: {name: login}, data: {" + key + ": Yg==}}"))
		s.equal(s.run(v1alpha1.RunRequest{Instance: &v1alpha1.RunObject{Name: "db"}}).Status.Writes[0].Action, v1alpha1.WritePatch)
	}
	s.equal(string(s.calls()[0].GetCredentials()["db"].GetCredentialData().GetData()["user"]), "a")
	s.remove(metav1.DeleteOptions{})
	s.await("", s.states)
	live := s.objects(secrets)[0]
	s.equal([]any{fieldOf(&live, "data"), len(live.GetManagedFields())}, []any{"map[first:Yg== second:Yg== user:YQ==]", 3})
}

func TestARunWaitsForItsJob(t *testing.T) {
	s := start(t)
	s.answers(returning(job))
	s.create("writes: [{target: host, apiVersion: batch/v1, kind: Job, namespace: NS, wait: true}]")
	s.await("true", func() string { return fmt.Sprint(strings.Contains(asJSON(s.runs()), "waiting for Job")) })
	_, err := s.client.Resource(jobs).Namespace(s.namespace).Patch(s.ctx, s.objects(jobs)[0].GetName(), types.MergePatchType, []byte(`{"status": {"startTime": "2026-01-01T00:00:00Z",
		"conditions": [{"type": "FailureTarget", "status": "True"}, {"type": "Failed", "status": "True", "message": "disk full"}]}}`), metav1.PatchOptions{}, "status")
	s.must(err)
	s.await("Failed", s.states)
	s.contains(s.runs()[0].Status.Message, "disk full")
}

func TestOtherProvidersObjectsOnTheHostAreNotFound(t *testing.T) {
	s := start(t)
	s.put(configMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a-child, namespace: NS, labels: {"+v1alpha1.LabelProviderCluster+": other}}}")
	s.put(configMaps, configMap("shared", ""))
	s.answers(returning(configMap("written", "")))
	const onHost = "target: host, namespace: NS, " + ofConfigMaps
	s.create("reads: [{id: all, " + onHost + "}], writes: [{" + onHost + "}], steps: [{name: a, function: f, requiredResources: {all: all}}]")
	s.await("Succeeded", s.states)
	s.equal(required(s.calls()[0], "all").GetName(), "shared")
	written := s.objects(configMaps)[2]
	s.equal([]bool{engine.IsOfOtherProvider(&written, "other"), engine.Marked(&written)}, []bool{true, true})
}

func TestAHangingFunctionDelaysNoOtherProvider(t *testing.T) {
	s := start(t)
	slots := s.config.Limits.Of(budget.FunctionCalls)
	for i := range slots + 2 {
		s.instance(fmt.Sprintf("consumer%d/db", i), "", "")
	}
	released := make(chan struct{})
	s.answersBy(func(ctx context.Context, request *fnv1.RunFunctionRequest) string {
		if required(request, operationplan.WatchedResource).GetName() != "" {
			select {
			case <-released:
			case <-ctx.Done():
			}
		}
		return "{}"
	})
	s.create(forAll + "parallelism: 32, backoffLimit: 0")
	s.awaitCalls(slots)
	s.must(s.try(etcd.WithCluster(s.ctx, "another"), ""))
	s.await("Running Succeeded", s.states)
	close(released)
	s.await("Succeeded Succeeded"+strings.Repeat(" db:Succeeded", slots+2), s.states)
}

func TestOfTwoWritersOfARunTheSecondFails(t *testing.T) {
	s := prepare(t)
	s.create("")
	runs := s.controller.runs
	first := newRun(s.operation(), "run", v1alpha1.TriggerOnce, s.clock.Now())
	s.must(runs.save(s.ctx, first))
	s.equal(apierrors.IsAlreadyExists(runs.save(s.ctx, newRun(s.operation(), "run", v1alpha1.TriggerOnce, s.clock.Now()))), true)
	second, err := runs.get(s.ctx, provider, "run")
	s.must(err)
	first.Status.State, second.Status.State = v1alpha1.RunSucceeded, v1alpha1.RunFailed
	s.must(runs.save(s.ctx, first))
	s.equal([]any{apierrors.IsConflict(runs.save(s.ctx, second)), s.states(), s.runs()[0].UID}, []any{true, "Succeeded", second.UID})
}
