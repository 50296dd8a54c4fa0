package functionclient

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/engine"
)

// StepTrace says what a step has done. It is for the pipeline's author, and may have values of Secrets.
type StepTrace struct {
	Step, Function string
	// Calls is more than one if the function has asked for resources or schemas.
	Calls    int
	Duration time.Duration
	// After is the same as Before if the function has not answered.
	Before, After State
	// Results are all of the last answer, as "Warning: message".
	Results []string
	// Requirements describe what the last answer asks for, and RequiredKinds are the kinds of those resources.
	Requirements  []string
	RequiredKinds []schema.GroupVersionKind
}

// State is what one step hands to the next.
type State struct {
	// Resources are the desired objects by key.
	Resources map[string]map[string]any
	// Ready has the keys of the objects whose readiness the functions state.
	Ready map[string]bool
	// Status is that of the desired composite resource.
	Status, Context map[string]any
}

func (p *run) traceOf(step engine.Step, last *fnv1.RunFunctionResponse, calls int, took time.Duration) StepTrace {
	before := stateOf(&fnv1.RunFunctionResponse{Desired: p.desired, Context: p.context})
	trace := StepTrace{Step: step.Name, Function: step.Function, Calls: calls, Duration: took, Before: before, After: before}
	if last != nil {
		trace.After = stateOf(last)
	}
	for _, result := range last.GetResults() {
		trace.Results = append(trace.Results, severityOf(result)+": "+text(result.GetMessage()))
	}
	asked := last.GetRequirements()
	for _, selectors := range []map[string]*fnv1.ResourceSelector{extraResources(asked), asked.GetResources()} {
		for _, name := range slices.Sorted(maps.Keys(selectors)) {
			trace.Requirements = append(trace.Requirements, text(name+": "+describeSelector(selectors[name])))
			if kind := kindOf(selectors[name]); !slices.Contains(trace.RequiredKinds, kind) {
				trace.RequiredKinds = append(trace.RequiredKinds, kind)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(asked.GetSchemas())) {
		of := asked.GetSchemas()[name]
		trace.Requirements = append(trace.Requirements, text(fmt.Sprintf("%s: the schema of %s %s", name, of.GetApiVersion(), of.GetKind())))
	}
	return trace
}

// stateOf has nil for an object that can't be read. A later step may still drop or repair it.
func stateOf(answer *fnv1.RunFunctionResponse) State {
	state := State{Resources: map[string]map[string]any{}, Ready: map[string]bool{}}
	for key, resource := range answer.GetDesired().GetResources() {
		state.Resources[key], _ = objectOf(resource.GetResource())
		if verdict := verdictOf(resource); verdict != engine.VerdictNone {
			state.Ready[key] = verdict == engine.VerdictReady
		}
	}
	state.Status, _ = statusOf(answer.GetDesired())
	state.Context, _ = objectOf(answer.GetContext())
	return state
}

func severityOf(result *fnv1.Result) string {
	switch result.GetSeverity() {
	case fnv1.Severity_SEVERITY_FATAL:
		return "Fatal"
	case fnv1.Severity_SEVERITY_NORMAL:
		return "Normal"
	default:
		return "Warning"
	}
}

func describeSelector(selector *fnv1.ResourceSelector) string {
	words := []string{selector.GetApiVersion(), selector.GetKind()}
	if name := selector.GetMatchName(); name != "" {
		words = append(words, "named", name)
	}
	if wanted := selector.GetMatchLabels().GetLabels(); len(wanted) > 0 {
		words = append(words, "with", labels.Set(wanted).String())
	}
	if namespace := selector.GetNamespace(); namespace != "" {
		words = append(words, "in", namespace)
	}
	return strings.Join(words, " ")
}
