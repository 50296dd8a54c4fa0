package histories

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// A last step is a resource with beforeDeletion. It runs until an event ends it.

const (
	// lastStep has a timeout that no test run reaches.
	lastStep = `
  - id: last
    target: host
    beforeDeletion: {timeout: 24h}
    template:
      metadata: {namespace: default, name: last, annotations: {source: '${data.metadata.name}'}}`

	lastJob = lastStep + `
      apiVersion: batch/v1
      kind: Job`

	lastBackup = lastStep + `
      apiVersion: operator.example.com/v1
      kind: Backup
    readyWhen: ['${last.status.phase == "Complete"}']`

	stepRunning, stepComplete, stepFailed = "Running", "Complete", "Failed"
)

var (
	startedAt = []string{"status", "composition", "beforeDeletion", "startedAt"}
	// longAgo is the start of a step whose time is over.
	longAgo = epoch.Format(time.RFC3339)
)

// longerStepHistories have a second deletion, a restore amid the first, an orphan beside the data that is saved, or another order
// after a failed step. Others begin before krop has recovered from a crash. No history of three events reaches these.
var longerStepHistories = []string{
	"delete,save,apply,delete", "delete,time-out,apply,delete", "delete,lose-step,apply,delete",
	"delete,restore,save,delete", "delete,save,restore,confirm,delete", "delete,backup,save,restore", "delete,backup,time-out,restore",
	"unlist,rename,list,delete,save", "rename-allowed,restore,confirm,delete,save", "rename-allowed,restore,unlist,delete",
	"pause,unlist,drop,delete,resume,save",
	"delete,time-out,enlarge,apply", "delete,lose-step,enlarge,apply,delete,save",
	"restore-oldest@1+,purge", "lose-storage@2+,delete", "rename-allowed@3+,delete", "orphan,restore@1+,confirm", "protect,restore,delete,purge",
}

func isLastStep(at key) bool { return at.resource == jobs || at.resource == backups }

func phaseOf(step *unstructured.Unstructured) string { return text(step, "status", "phase") }

func (o objects) runningSteps() []key {
	return slices.DeleteFunc(o.keys(onHost, ""), func(at key) bool { return !isLastStep(at) || phaseOf(o[at].object) != stepRunning })
}

// saver is the instance that has the last step: the nested one, if there is one.
func (o objects) saver() key {
	if nested := o.keys(inStore, vaults); len(nested) > 0 {
		return nested[0]
	}
	return instanceKey
}

// isSaving says whether a deleted instance has a reason to wait.
func (o objects) isSaving() bool {
	instance := o[o.saver()].object
	isDeleted := instance != nil && instance.GetDeletionTimestamp() != nil
	return isDeleted && text(instance, startedAt...) != longAgo && len(o.runningSteps()) > 0
}

func endingSteps(id string, end func(*world, key)) func(*position) *action {
	return func(p *position) *action {
		running := p.objects.runningSteps()
		if len(running) == 0 {
			return nil
		}
		return &action{id: id, do: func(w *world) error {
			for _, at := range running {
				end(w, at)
			}
			return nil
		}}
	}
}

func finishSteps(phase string) func(*position) *action {
	return endingSteps(phase, func(w *world, at key) {
		step := w.memory.get(at)
		step.Object["status"] = map[string]any{"phase": phase, "conditions": []any{map[string]any{"type": phase, "status": "True"}}}
		w.memory.put(byOthers, at, step)
	})
}

// failJobs leaves out Backups, whose failure krop only learns of by the timeout.
func failJobs(p *position) *action {
	if len(p.objects.keys(onHost, jobs)) == 0 {
		return nil
	}
	return finishSteps(stepFailed)(p)
}

var loseSteps = endingSteps("lose-step", func(w *world, at key) { w.memory.put(byOthers, at, nil) })

// timeOut moves the stored start into the past, since krop reads the real clock.
func timeOut(p *position) *action {
	saver := p.objects.saver()
	if !p.view.Saving || text(p.objects[saver].object, startedAt...) == "" {
		return nil
	}
	return &action{id: "time-out", do: func(w *world) error {
		instance := w.memory.get(saver)
		set(instance.Object, longAgo, startedAt...)
		w.memory.put(byOthers, saver, instance)
		return nil
	}}
}

// runsIn reads the writes in their order, since a step can come and go within one event.
func runsIn(began objects, writes []write) (runs []judge.Run) {
	if !slices.ContainsFunc(writes, func(w write) bool { return isLastStep(w.key) }) {
		return nil
	}
	now := maps.Clone(began)
	for _, w := range writes {
		now[w.key] = w.entry
		switch step := w.entry.object; {
		case !isLastStep(w.key):
		case w.verb == created:
			runs = append(runs, now.runOf(step, judge.Started))
		case w.verb == byOthers && step == nil:
			runs = append(runs, judge.Run{Change: judge.Lost})
		case w.verb == byOthers && phaseOf(step) == stepComplete:
			runs = append(runs, now.runOf(step, judge.Succeeded))
		}
	}
	return runs
}

func (o objects) runOf(step *unstructured.Unstructured, change judge.RunChange) judge.Run {
	run := judge.Run{Change: change}
	if instance := o[o.saver()].object; instance != nil && instance.GetDeletionTimestamp() != nil {
		run.Deleted = string(instance.GetUID())
	}
	if data := o[key{onHost, claims, step.GetNamespace(), text(step, "metadata", "annotations", "source")}].object; data != nil {
		run.Data = string(data.GetUID())
	}
	return run
}
