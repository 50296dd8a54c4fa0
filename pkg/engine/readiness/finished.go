package readiness

import (
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// HasFinished says of a child that runs once whether it has ended, if it is a Job or a Pod. Any other has finished when it has failed,
// or when neither its status nor readyWhen says that it is not ready.
func HasFinished(input Input) bool {
	object := input.Object
	kind := object.GroupVersionKind().GroupKind()
	if kind == workloads.Pod {
		phase := phaseOf(object)
		return phase == "Succeeded" || phase == "Failed"
	}
	if object.GetDeletionTimestamp() != nil {
		// A deletion raises the generation. If the result did not count then, the child would run again.
		object = object.DeepCopy()
		object.SetDeletionTimestamp(nil)
		object.SetGeneration(0)
	}
	own := Input{Object: object, Known: input.Known, ReadsGeneration: input.ReadsGeneration}
	if input.ReadyWhen == SaysReady {
		own.Known = nil // readyWhen takes the place of the row
	}
	report := Of(own)
	if !report.CountsAsReady() {
		return report.Level == Failed
	}
	return input.ReadyWhen != SaysNotReady || kind == workloads.Job
}
