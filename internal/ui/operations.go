package ui

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var operationResource = v1alpha1.GroupVersion.WithResource("operations")

// operationSummary is a row in the list of operations.
type operationSummary struct {
	Name      string            `json:"name"`
	Blueprint string            `json:"blueprint,omitempty"`
	Trigger   string            `json:"trigger"`
	Marks     []mark            `json:"marks"`
	LastRun   *v1alpha1.LastRun `json:"lastRun,omitempty"`
	Next      *metav1.Time      `json:"next,omitempty"`
}

type operationList struct {
	Operations []operationSummary `json:"operations"`
}

// operationDetails are what the page of one operation shows.
type operationDetails struct {
	Operation  operationSummary   `json:"operation"`
	Steps      []pipelineStep     `json:"steps"`
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Runs are those that are no part of another.
	Runs []runSummary `json:"runs"`
}

// operations lists the operations of the workspace.
func (s *Server) operations(_ *http.Request, f *follower) (func(context.Context) (any, error), error) {
	followed := f.follow(nil, source{client: s.reader.Objects.Resource(operationResource)})
	knownPaths := kcp.ConsumerPaths{}
	return func(ctx context.Context) (any, error) {
		found, problem := followed.objects(ctx)
		out := operationList{Operations: []operationSummary{}}
		for _, object := range found {
			operation, err := v1alpha1.Decode[v1alpha1.Operation](object)
			if err != nil {
				return nil, err
			}
			summary := summarizeOperation(operation)
			s.pathsOfOperation(ctx, knownPaths, operation.Name).inMarks(summary.Marks)
			out.Operations = append(out.Operations, summary)
		}
		slices.SortFunc(out.Operations, func(a, b operationSummary) int { return cmp.Compare(a.Name, b.Name) })
		return out, problem
	}, nil
}

// operation shows an operation with its runs. Whoever may not read runs still gets the operation.
func (s *Server) operation(r *http.Request, f *follower) (func(context.Context) (any, error), error) {
	name := r.URL.Query().Get("name")
	if name == "" {
		return nil, errors.New("the name of an operation is required")
	}
	operations := f.follow(nil, s.named(operationResource, name))
	label := (&v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Name: name}}).Label()
	runs := s.followRuns(f, v1alpha1.LabelOperation+"="+label+",!"+v1alpha1.LabelParentRun)
	knownPaths := kcp.ConsumerPaths{}
	return func(ctx context.Context) (any, error) {
		operation, problem := only[v1alpha1.Operation](ctx, operations, "operation", name)
		if operation == nil {
			return nil, problem
		}
		out := operationDetails{Operation: summarizeOperation(operation), Conditions: operation.Status.Conditions}
		for _, step := range operation.Spec.Steps {
			out.Steps = append(out.Steps, pipelineStep{Name: step.Name, Function: step.Function})
		}
		paths := s.pathsOfOperation(ctx, knownPaths, name)
		paths.inMarks(out.Operation.Marks)
		paths.inConditions(out.Conditions)
		var err error
		out.Runs, err = summarizeRuns(ctx, runs, paths)
		slices.SortStableFunc(out.Runs, func(a, b runSummary) int { return b.Time.Compare(a.Time.Time) })
		return out, cmp.Or(problem, err)
	}, nil
}

func summarizeOperation(operation *v1alpha1.Operation) operationSummary {
	spec, status := operation.Spec, operation.Status
	out := operationSummary{
		Name: operation.Name, Trigger: triggerOf(operation), Marks: operationMarks(operation), LastRun: status.LastRun, Next: status.NextScheduleTime,
	}
	if spec.For != nil {
		out.Blueprint = spec.For.Blueprint
	}
	return out
}

func triggerOf(operation *v1alpha1.Operation) string {
	switch spec := operation.Spec; {
	case spec.Schedule != "":
		return strings.TrimSpace(spec.Schedule + " " + spec.TimeZone)
	case spec.Watch != nil:
		return strings.TrimSpace("Change of " + spec.Watch.Kind + " " + spec.Watch.Name)
	case spec.OnChange != "":
		return "Change of " + spec.OnChange
	case operation.Status.TriggerRemoved:
		return "On request"
	default:
		return "Once"
	}
}
