package diagnosis

import (
	"fmt"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/workload"
)

// A CronJob is ready as soon as it exists, and a run whose Pod can't start never ends. So its runs are examined although it is ready.

// unfinishedRun is a ready CronJob whose last run has not succeeded.
type unfinishedRun struct {
	troubledChild
	readiness.LastRun
}

func (d Diagnoser) unfinishedRuns(rows []v1alpha1.ComposedResource) (found []unfinishedRun) {
	for i := 0; i < len(rows) && len(found) < maxDiagnosed; i++ {
		row := &rows[i]
		if row.State != v1alpha1.StateReady || row.GroupKind() != workloads.CronJob {
			continue
		}
		t := troubledChild{row: row, node: d.Plan.Node(v1alpha1.NodeID(row.ID)), live: d.Observed[row.Key()]}
		if t.node == nil || t.live == nil {
			continue
		}
		if run := readiness.LastRunOf(t.live); !run.Began.IsZero() {
			found = append(found, unfinishedRun{t, run})
		}
	}
	return found
}

func (r unfinishedRun) isWorthChecking() bool {
	return r.Job != "" && r.row.Target == v1alpha1.TargetHost
}

// explainRun gives a row the reason RunFailed, if the last run has failed or a Pod of the present one fails.
func (d Diagnoser) explainRun(r unfinishedRun) {
	cause, isChecked := d.Causes[workload.VersionOf(r.live)]
	stored := d.storedRow(*r.row)
	// The next run has yet to show that it does better. A stored cause counts until the Pods are checked again.
	wasFailing := stored.Reason == v1alpha1.ReasonRunFailed && stored.UID == r.row.UID
	stays := wasFailing && !r.IsOfEarlierSpec
	if stored.Details.BlamesPod() {
		stays = wasFailing && !isChecked
	}
	began := r.Began.Format(time.RFC3339)
	switch {
	case r.HasFailed():
		pass.Explanation{
			Reason: v1alpha1.ReasonRunFailed, Message: fmt.Sprintf("the run of %s at %s has not succeeded", engine.Describe(*r.row), began),
		}.PutInto(r.row)
	case r.Job == "":
	case cause.IsFailure():
		r.row.Message = fmt.Sprintf("the run of %s at %s does not finish", engine.Describe(*r.row), began)
		if r.IsOfEarlierSpec {
			r.row.Message += fmt.Sprintf(" (it has an earlier spec: the provider has to delete the Job %s)", r.Job)
		}
		explanation := r.explain(cause, d.Secrets)
		explanation.Reason = v1alpha1.ReasonRunFailed
		explanation.PutInto(r.row)
	case stays:
		pass.Explanation{Reason: stored.Reason, Message: stored.Message, Details: stored.Details}.PutInto(r.row)
	}
}
