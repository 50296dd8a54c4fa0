package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var operationResource = v1alpha1.GroupVersion.WithResource("operations")

// operationSummary is a row in the list of operations.
type operationSummary struct {
	Name      string                 `json:"name"`
	Blueprint string                 `json:"blueprint,omitempty"`
	Trigger   string                 `json:"trigger"`
	Ready     metav1.ConditionStatus `json:"ready"`
	Message   string                 `json:"message,omitempty"`
	Suspended bool                   `json:"suspended,omitempty"`
	Throttled bool                   `json:"throttled,omitempty"`
	LastRun   *v1alpha1.LastRun      `json:"lastRun,omitempty"`
	Next      *metav1.Time           `json:"next,omitempty"`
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
	followed := f.follow(s.reader.Objects.Resource(operationResource), "", nil)
	return func(ctx context.Context) (any, error) {
		found, problem := followed.objects(ctx)
		out := operationList{Operations: []operationSummary{}}
		for _, object := range found {
			operation, err := v1alpha1.Decode[v1alpha1.Operation](object)
			if err != nil {
				return nil, err
			}
			out.Operations = append(out.Operations, summarizeOperation(operation))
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
	operations := f.follow(s.reader.Objects.Resource(operationResource), byName(name), nil)
	label := (&v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Name: name}}).Label()
	runs := s.followRuns(f, v1alpha1.LabelOperation+"="+label+",!"+v1alpha1.LabelParentRun)
	return func(ctx context.Context) (any, error) {
		operation, problem := only[v1alpha1.Operation](ctx, operations, "operation", name)
		if operation == nil {
			return nil, problem
		}
		out := operationDetails{Operation: summarizeOperation(operation), Conditions: operation.Status.Conditions}
		for _, step := range operation.Spec.Steps {
			out.Steps = append(out.Steps, pipelineStep{Name: step.Name, Function: step.Function})
		}
		var err error
		out.Runs, err = summarizeRuns(ctx, runs)
		slices.SortStableFunc(out.Runs, func(a, b runSummary) int { return b.Time.Compare(a.Time.Time) })
		return out, cmp.Or(problem, err)
	}, nil
}

// only returns the one object that is followed, and an error if there is none or it may be out of date.
func only[T any](ctx context.Context, objects *followed, kind, name string) (*T, error) {
	found, problem := objects.objects(ctx)
	if len(found) == 0 {
		return nil, cmp.Or(problem, fmt.Errorf("%s %q does not exist", kind, name))
	}
	object, err := v1alpha1.Decode[T](found[0])
	return object, cmp.Or(err, problem)
}

func summarizeOperation(operation *v1alpha1.Operation) operationSummary {
	spec, status := operation.Spec, operation.Status
	out := operationSummary{
		Name: operation.Name, Trigger: triggerOf(operation), Ready: metav1.ConditionUnknown, LastRun: status.LastRun, Next: status.NextScheduleTime,
		Suspended: spec.Suspend, Throttled: meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionThrottled),
	}
	if spec.For != nil {
		out.Blueprint = spec.For.Blueprint
	}
	if ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); ready != nil {
		out.Ready, out.Message = ready.Status, ready.Message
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
