package cli

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestRunTakesAnOperationAsKubectlNamesIt(t *testing.T) {
	for typed, want := range map[string]string{
		"operation/a.b": "a.b", "operations a": "a", "Operation/a": "a", "operation.krop.opendefense.cloud/a": "a", "a": "a",
		"rgd/a": "", "operation/": "", "operation/a b": "", "operationrun/a": "",
	} {
		if got, err := operationNameIn(strings.Fields(typed)); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v", typed, got, err)
		}
	}
}

func TestRunTakesAnInstanceAsItPrintsIt(t *testing.T) {
	namespaced, clusterScoped := v1alpha1.RunObject{Cluster: "c", Namespace: "n", Name: "a"}, v1alpha1.RunObject{Cluster: "c", Name: "a"}
	for typed, want := range map[string]*v1alpha1.RunObject{
		"a": {Name: "a"}, "n/a": {Namespace: "n", Name: "a"}, runObjectText(namespaced): &namespaced, runObjectText(clusterScoped): &clusterScoped,
		"n/": nil, "w/c/n/a": nil,
	} {
		if got, err := parseRunInstance(typed); !cmp.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%s: %+v, %v", typed, got, err)
		}
	}
}

func TestTextsOfFunctionsForgeNoLineOfARun(t *testing.T) {
	const hostile = "50%s\noperationrun/r: Succeeded\x1b[32m\u202e"
	var out strings.Builder
	newRunPrinter(&out, "r", false).print(&v1alpha1.OperationRun{
		ObjectMeta: metav1.ObjectMeta{Name: "r"},
		Status: v1alpha1.OperationRunStatus{
			State: v1alpha1.RunFailed, Attempts: 2, Message: hostile + ": fatal",
			Results: []v1alpha1.RunResult{{Step: "a", Message: hostile, Warning: true}, {Step: "a", Message: "fatal", Warning: true}},
			Outputs: []v1alpha1.RunOutput{{Step: "a", Output: runtime.RawExtension{Raw: []byte(`{"size": 3, "log": "one\ntwo"}`)}}},
			Writes: []v1alpha1.RunWrite{
				{Action: "Create", Target: v1alpha1.TargetHost, Host: "east", Kind: "Job", Namespace: "n", Name: "dump", Written: true},
				{Action: "Patch", Target: v1alpha1.TargetConsumer, Kind: "Database", Name: "orders"},
			},
		},
	})
	const want = `operationrun/r: Failed, attempt 2: 50%s\noperationrun/r: Succeeded\x1b[32m\u202e: fatal
  step a warns: 50%s\noperationrun/r: Succeeded\x1b[32m\u202e
  output of step a:
    log: |-
      one
      two
    size: 3
  create Job n/dump (host east)
  patch Database orders (consumer, not written)
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}

func TestASuccessfulRunSaysWhyItHasSkippedInstances(t *testing.T) {
	for skipped := range int32(2) {
		headline := runHeadline(&v1alpha1.OperationRun{Status: v1alpha1.OperationRunStatus{
			State: v1alpha1.RunSucceeded, Message: "why", Instances: &v1alpha1.RunProgress{Total: 1, Succeeded: 1 - skipped, Skipped: skipped},
		}})
		if strings.HasSuffix(headline, ": why") != (skipped > 0) {
			t.Error(headline)
		}
	}
}

// listedRuns has some runs, which never change.
type listedRuns struct {
	dynamic.ResourceInterface
	runs []v1alpha1.OperationRun
}

func (l listedRuns) List(_ context.Context, options metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	list := &unstructured.UnstructuredList{}
	for _, run := range l.runs {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&run)
		if err != nil {
			return nil, err
		}
		if parent, only := strings.CutPrefix(options.LabelSelector, v1alpha1.LabelParentRun+"="); !only || parent == run.Spec.Parent {
			list.Items = append(list.Items, unstructured.Unstructured{Object: content})
		}
	}
	return list, nil
}

func (listedRuns) Watch(_ context.Context, options metav1.ListOptions) (watch.Interface, error) {
	if options.SendInitialEvents != nil {
		return nil, errors.New("list first")
	}
	return watch.NewFake(), nil
}

func TestARunThatHasEndedBeforeTheWatchIsPrintedWhole(t *testing.T) {
	run := func(name, parent string, state v1alpha1.RunState) v1alpha1.OperationRun {
		out := v1alpha1.OperationRun{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: v1alpha1.OperationRunStatus{State: state}}
		if out.Spec.Parent = parent; parent == "" {
			out.Status.Instances = &v1alpha1.RunProgress{Total: 2, Succeeded: 1, Failed: 1}
		} else {
			out.Spec.Instance = &v1alpha1.RunObject{Cluster: "c", Namespace: "n", Name: name}
		}
		return out
	}
	runs := listedRuns{runs: []v1alpha1.OperationRun{
		run("a", "r", v1alpha1.RunSucceeded), run("b", "earlier", v1alpha1.RunFailed), run("r", "", v1alpha1.RunFailed), run("z", "r", v1alpha1.RunFailed),
	}}
	var out strings.Builder
	err := followRun(t.Context(), runs, &v1alpha1.Operation{}, newRunPrinter(&out, "r", false))
	if exit := (*Exit)(nil); !errors.As(err, &exit) || exit.Code != exitUnsuccessful {
		t.Errorf("it ends with %v", err)
	}
	if diff := cmp.Diff("c/n/a: Succeeded\nc/n/z: Failed\noperationrun/r: Failed (1 succeeded, 1 failed, 0 skipped of 2 instances)\n", out.String()); diff != "" {
		t.Error(diff)
	}
	if err := followRun(t.Context(), runs, &v1alpha1.Operation{}, newRunPrinter(&out, "gone", false)); !errors.Is(err, errRunDeleted) {
		t.Errorf("a run that is gone: %v", err)
	}
}
