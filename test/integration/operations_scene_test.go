package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// The provider of plants, and its consumers.
const gardener, eastGarden, westGarden testbed.User = "gardener", "eastgarden", "westgarden"

var (
	plants        = schema.GroupVersionResource{Group: "chores.example.org", Version: "v1", Resource: "plants"}
	choreJobs     = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}
	operations    = v1alpha1.GroupVersion.WithResource("operations")
	operationRuns = v1alpha1.GroupVersion.WithResource("operationruns")
)

var choreFunction = sync.OnceValues(func() (*testbed.Function, error) {
	return bed.StartFunction(context.Background(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "chores"})
})

// addGardeners adds a provider who has the Function go-templating, as in the playground, and consumers who may bind its APIs.
func addGardeners(ctx context.Context, provider testbed.User, consumers ...testbed.User) error {
	function, err := choreFunction()
	if err != nil {
		return err
	}
	if err := errors.Join(bed.AddProvider(ctx, provider), bed.Apply(ctx, provider, function.Manifest("go-templating"))); err != nil {
		return err
	}
	for _, consumer := range consumers {
		if err := bed.AddConsumer(ctx, consumer, provider); err != nil {
			return err
		}
	}
	return nil
}

var gardensReady = sync.OnceValue(func() error {
	ctx := context.Background()
	if err := addGardeners(ctx, gardener, eastGarden, westGarden); err != nil {
		return err
	}
	return bed.OfferFile(ctx, gardener, testdata("plants.yaml"), eastGarden, westGarden)
})

// chore is the Operation of one test, with those who see it.
type chore struct {
	t                          *testing.T
	name                       string
	provider, east, west, host actor
	// lastStep follows that of the template, if it is set.
	lastStep string
}

func newChore(t *testing.T, name string) chore {
	t.Helper()
	must(t, gardensReady())
	return chore{t: t, name: name, provider: as(t, gardener), east: as(t, eastGarden), west: as(t, westGarden), host: as(t, testbed.Host)}
}

// Parts of an Operation's spec. NAME is that of the chore.
const (
	forPlants      = "for: {blueprint: plants, selector: {matchLabels: {chore: NAME}}}"
	onlyByRequest  = "suspend: true"
	withoutRetries = "backoffLimit: 0"
	longHistory    = "successfulRunsHistoryLimit: 30"
	writesNotes    = "writes: [{target: host, apiVersion: v1, kind: ConfigMap, namespace: default}]"
	writesJobs     = "writes: [{target: host, apiVersion: batch/v1, kind: Job, namespace: default, wait: true}]"
)

// choreVariables begins each template.
const choreVariables = `{{ $run := index .context "krop.opendefense.cloud/run" }}{{ $object := dict }}
{{ with .requiredResources }}{{ with index . "ops.crossplane.io/watched-resource" }}{{ $object = (index .items 0).resource }}{{ end }}{{ end }}
`

// choreObject is a part of a template. krop names the object, and the annotation "text" says what it was written for.
func choreObject(key, apiVersion, kind, text, rest string) string {
	return fmt.Sprintf("\n---\napiVersion: %s\nkind: %s\nmetadata:\n  annotations: { {{ setResourceNameAnnotation %q }}, text: '%s'}\n%s\n", apiVersion, kind, key, text, rest)
}

func choreNote(text string) string { return choreObject("note", "v1", "ConfigMap", text, "") }

// heldJob keeps its run active until the test releases it.
func heldJob(text string) string {
	return choreObject("job", "batch/v1", "Job", text,
		"spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: work, image: example.org/work}]}}}")
}

// define applies the Operation, and waits until its triggers work. It is deleted after the test.
func (c chore) define(template string, spec ...string) {
	c.t.Helper()
	c.provider.applies(fmt.Sprintf(`apiVersion: krop.opendefense.cloud/v1alpha1
kind: Operation
metadata: {name: %s}
spec:
  %s
  steps:
  - name: work
    function: go-templating
    input: {apiVersion: gotemplating.fn.crossplane.io/v1beta1, kind: GoTemplate, source: Inline, inline: {template: %q}}
  %s
`, c.name, strings.ReplaceAll(strings.Join(spec, "\n  "), "NAME", c.name), choreVariables+template, c.lastStep))
	c.t.Cleanup(func() { // the test's context has ended by then
		_, err := bed.Kubectl(gardener).Run(context.Background(), "delete", "operation", c.name, "--ignore-not-found", "--timeout=1m")
		must(c.t, err)
	})
	c.awaitCondition(v1alpha1.ConditionReady)
}

func (c chore) awaitCondition(condition string) {
	c.t.Helper()
	must(c.t, bed.Await(c.t.Context(), gardener, operations, c.name, func(operation *unstructured.Unstructured) error {
		return conditionIs(operation, condition, "True")
	}))
}

func (c chore) edit(spec string) {
	c.t.Helper()
	_, err := c.provider.Resource(operations).Patch(c.t.Context(), c.name, mergePatch, []byte(`{"spec":`+spec+`}`), metav1.PatchOptions{})
	must(c.t, err)
}

// plant creates instances that the chore selects.
func (c chore) plant(consumer actor, names ...string) {
	c.t.Helper()
	for _, name := range names {
		object := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{}}}
		object.SetGroupVersionKind(plants.GroupVersion().WithKind("Plant"))
		object.SetName(name)
		object.SetLabels(map[string]string{"chore": c.name})
		_, err := consumer.in(plants).Create(c.t.Context(), object, metav1.CreateOptions{})
		must(c.t, err)
	}
}

// run runs krop run, which has to end with a code.
func (c chore) run(code int, flags ...string) string {
	c.t.Helper()
	output, err := bed.Kubectl(gardener).Run(c.t.Context(), append([]string{"krop", "run", "operation/" + c.name, "--timeout=2m"}, flags...)...)
	said, got := output.Stdout+output.Stderr, 0
	if failed, is := errors.AsType[*testbed.CommandError](err); is {
		got, err = failed.Code, nil
	}
	must(c.t, err)
	c.t.Logf("krop run %v\n%s", flags, said)
	if got != code {
		c.t.Fatalf("the exit code is %d, want %d", got, code)
	}
	return said
}

func (c chore) labelled() metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: v1alpha1.LabelOperation + "=" + c.name}
}

// runs are those that are no part of another, the oldest first.
func (c chore) runs() []v1alpha1.OperationRun {
	c.t.Helper()
	list, err := c.provider.Resource(operationRuns).List(c.t.Context(), c.labelled())
	must(c.t, err)
	var runs v1alpha1.OperationRunList
	must(c.t, runtime.DefaultUnstructuredConverter.FromUnstructured(list.UnstructuredContent(), &runs))
	slices.SortFunc(runs.Items, func(a, b v1alpha1.OperationRun) int { return a.Spec.Time.Compare(b.Spec.Time.Time) })
	return slices.DeleteFunc(runs.Items, func(run v1alpha1.OperationRun) bool { return run.Spec.Parent != "" })
}

// awaitRuns waits until there are exactly these runs.
func (c chore) awaitRuns(want ...v1alpha1.RunState) {
	c.t.Helper()
	eventually(c.t, "the runs", func() error {
		runs := c.runs()
		if slices.EqualFunc(runs, want, func(run v1alpha1.OperationRun, state v1alpha1.RunState) bool { return run.Status.State == state }) {
			return nil
		}
		return fmt.Errorf("want %v, got %+v", want, runs)
	})
}

// written has the sorted texts of the objects that runs have created on a plane.
func (c chore) written(on actor, resource schema.GroupVersionResource) []string {
	c.t.Helper()
	list, err := on.in(resource).List(c.t.Context(), c.labelled())
	must(c.t, err)
	var texts []string
	for _, object := range list.Items {
		texts = append(texts, object.GetAnnotations()["text"])
	}
	slices.Sort(texts)
	return texts
}

func (c chore) hasWritten(on actor, resource schema.GroupVersionResource, want ...string) error {
	c.t.Helper()
	if got := c.written(on, resource); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		return fmt.Errorf("%s has the %s %q, want %q", on.user, resource.Resource, got, want)
	}
	return nil
}

func (c chore) awaitOnHost(resource schema.GroupVersionResource, want ...string) {
	c.t.Helper()
	eventually(c.t, "what runs write", func() error { return c.hasWritten(c.host, resource, want...) })
}

// release lets the Jobs finish that exist now.
func (c chore) release() {
	c.t.Helper()
	list, err := c.host.in(choreJobs).List(c.t.Context(), c.labelled())
	must(c.t, err)
	for _, job := range list.Items {
		if job.GetDeletionTimestamp() == nil {
			c.host.patch(choreJobs, job.GetName(), `{"spec":{"suspend":false}}`)
		}
	}
}

// awaitEvent waits for an event on a plant, and returns its message.
func (c chore) awaitEvent(consumer actor, plant, reason string) (message string) {
	c.t.Helper()
	eventually(c.t, "the event on "+plant, func() error {
		message = consumer.kubectl("get", "events", "--field-selector=involvedObject.name="+plant+",reason="+reason, "-o", "jsonpath={.items[*].message}")
		if !strings.Contains(message, c.name) {
			return fmt.Errorf("%s says %q", reason, message)
		}
		return nil
	})
	return message
}
