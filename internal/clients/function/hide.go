package function

import (
	"errors"
	"maps"
	"slices"

	"go.opendefense.cloud/krop/internal/api/composite"
)

// hideDetails removes connection details from the messages of an exchange. A template that fails quotes what it has rendered.
func (p *run) hideDetails(answer reply, err error) (reply, error) {
	if len(p.call.ChildDetails)+len(p.call.Details) == 0 {
		return answer, err
	}
	hider := composite.DetailHider(append(slices.Collect(maps.Values(p.call.ChildDetails)), p.call.Details)...)
	for _, result := range answer.GetResults() {
		result.Message = hider.Replace(result.GetMessage())
	}
	for _, condition := range answer.GetConditions() {
		condition.Message = new(hider.Replace(condition.GetMessage()))
	}
	if problem, is := errors.AsType[*Problem](err); is && problem.Detail != "" && problem.Cause != nil {
		hidden := *problem
		hidden.Detail, hidden.Cause = hider.Replace(problem.Detail), errors.New(hider.Replace(problem.Cause.Error()))
		err = &hidden
	}
	return answer, err
}
