package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var runResource = v1alpha1.GroupVersion.WithResource("operationruns")

// runSummary is a row in a list of runs.
type runSummary struct {
	Name    string              `json:"name"`
	Trigger v1alpha1.RunTrigger `json:"trigger"`
	Time    metav1.MicroTime    `json:"time"`
	DryRun  bool                `json:"dryRun,omitempty"`
	// Subject is the instance, or else the watched object.
	Subject   *v1alpha1.RunObject   `json:"subject,omitempty"`
	State     v1alpha1.RunState     `json:"state"`
	Message   string                `json:"message,omitempty"`
	Attempts  int32                 `json:"attempts,omitempty"`
	Instances *v1alpha1.RunProgress `json:"instances,omitempty"`
	Started   *metav1.Time          `json:"started,omitempty"`
	Finished  *metav1.Time          `json:"finished,omitempty"`
}

// runDetails are what the page of one run shows.
type runDetails struct {
	Run       runSummary           `json:"run"`
	Operation string               `json:"operation"`
	Parent    string               `json:"parent,omitempty"`
	Results   []v1alpha1.RunResult `json:"results,omitempty"`
	Outputs   []stepOutput         `json:"outputs,omitempty"`
	Writes    []v1alpha1.RunWrite  `json:"writes,omitempty"`
	// Parts are the runs for single instances, those that have failed first.
	Parts []runSummary `json:"parts"`
	// Skipped is nil unless the run has finished, and has instances without a part.
	Skipped *skippedInstances `json:"skipped,omitempty"`
}

type stepOutput struct {
	Step string `json:"step"`
	YAML string `json:"yaml"`
}

// run shows what a run has said and written, and its parts.
func (s *Server) run(r *http.Request, f *follower) (func(context.Context) (any, error), error) {
	name := r.URL.Query().Get("name")
	if name == "" {
		return nil, errors.New("the name of a run is required")
	}
	runs := f.follow(nil, s.named(runResource, name))
	parts := s.followRuns(f, v1alpha1.LabelParentRun+"="+name)
	knownPaths := kcp.ConsumerPaths{}
	selection := &selection{server: s, follower: f}
	return func(ctx context.Context) (any, error) {
		run, problem := only[v1alpha1.OperationRun](ctx, runs, "run", name)
		if run == nil {
			return nil, problem
		}
		out, err := describeRun(run)
		if err != nil {
			return nil, err
		}
		paths := s.pathsOfOperation(ctx, knownPaths, run.Spec.Operation)
		paths.inRun(&out.Run)
		out.Parts, err = summarizeRuns(ctx, parts, paths)
		slices.SortStableFunc(out.Parts, func(a, b runSummary) int { return cmp.Compare(urgency(b.State), urgency(a.State)) })
		if err == nil { // otherwise parts may be missing
			out.Skipped = skippedBy(out.Run, out.Parts, func() []*unstructured.Unstructured { return selection.instances(ctx, run.Spec.Operation) })
			paths.inSkipped(out.Skipped)
		}
		return out, cmp.Or(problem, err)
	}, nil
}

// urgency is high for what a reader looks for.
func urgency(state v1alpha1.RunState) int {
	return slices.Index([]v1alpha1.RunState{v1alpha1.RunPending, v1alpha1.RunRunning, v1alpha1.RunFailed}, state)
}

func describeRun(run *v1alpha1.OperationRun) (*runDetails, error) {
	out := &runDetails{Run: summarizeRun(run), Operation: run.Spec.Operation, Parent: run.Spec.Parent, Results: run.Status.Results, Writes: run.Status.Writes}
	for _, output := range run.Status.Outputs {
		text, err := yaml.JSONToYAML(output.Output.Raw)
		if err != nil {
			return nil, fmt.Errorf("output of step %s: %w", output.Step, err)
		}
		out.Outputs = append(out.Outputs, stepOutput{Step: output.Step, YAML: string(text)})
	}
	return out, nil
}

func summarizeRun(run *v1alpha1.OperationRun) runSummary {
	spec, status := run.Spec, run.Status
	return runSummary{
		Name: run.Name, Trigger: spec.Trigger, Time: spec.Time, DryRun: spec.DryRun, Subject: cmp.Or(spec.Instance, spec.Watched),
		State: cmp.Or(status.State, v1alpha1.RunPending), Message: status.Message, Attempts: status.Attempts, Instances: status.Instances,
		Started: status.StartTime, Finished: status.CompletionTime,
	}
}

// summarizeRuns sorts by name. It returns an error beside the runs if they may be out of date.
func summarizeRuns(ctx context.Context, runs *followed, paths workspacePaths) ([]runSummary, error) {
	found, problem := runs.objects(ctx)
	out := make([]runSummary, 0, len(found))
	for _, object := range found {
		run, err := v1alpha1.Decode[v1alpha1.OperationRun](object)
		if err != nil {
			return out, err
		}
		summary := summarizeRun(run)
		paths.inRun(&summary)
		out = append(out, summary)
	}
	slices.SortFunc(out, func(a, b runSummary) int { return cmp.Compare(a.Name, b.Name) })
	return out, problem
}

// followRuns follows the runs with some labels, without what a list doesn't show.
func (s *Server) followRuns(f *follower, labels string) *followed {
	return f.follow(withoutResults, source{client: s.reader.Objects.Resource(runResource), labels: labels})
}

func withoutResults(run *unstructured.Unstructured) {
	for _, field := range []string{"answer", "outputs", "results", "writes"} {
		unstructured.RemoveNestedField(run.Object, "status", field)
	}
}
