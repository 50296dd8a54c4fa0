package readiness

import (
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// LastRun is what a CronJob says about the run that it has last begun. It does not decide readiness: one failed backup would stop
// everything that waits for the instance until the next night.
type LastRun struct {
	// Began is zero if the run has succeeded, if there was none, or if the CronJob is suspended.
	Began time.Time
	// Job is empty once the run has ended.
	Job string
	// IsOfEarlierSpec says that the CronJob was changed afterwards.
	IsOfEarlierSpec bool
}

// HasFailed is false after a change, which may be the correction.
func (r LastRun) HasFailed() bool { return !r.Began.IsZero() && r.Job == "" && !r.IsOfEarlierSpec }

// LastRunOf is zero for other kinds.
func LastRunOf(object *unstructured.Unstructured) LastRun {
	if workloads.Of(object).Kind != workloads.CronJob {
		return LastRun{}
	}
	began := timeIn(object, "lastScheduleTime")
	isSuspended, _, _ := unstructured.NestedBool(object.Object, "spec", "suspend")
	if isSuspended || !began.After(timeIn(object, "lastSuccessfulTime")) {
		return LastRun{}
	}
	run := LastRun{Began: began, Job: firstActiveJob(object)}
	// Such a Job can be gone before Kubernetes has noted its success.
	if ttl, has, _ := unstructured.NestedInt64(object.Object, "spec", "jobTemplate", "spec", "ttlSecondsAfterFinished"); has && ttl == 0 && run.Job == "" {
		return LastRun{}
	}
	for _, entry := range object.GetManagedFields() {
		if entry.Subresource == "" && entry.Time != nil && entry.Time.After(began) {
			run.IsOfEarlierSpec = true
		}
	}
	return run
}

func firstActiveJob(cronJob *unstructured.Unstructured) string {
	active, _, _ := unstructured.NestedSlice(cronJob.Object, "status", "active")
	if len(active) == 0 {
		return ""
	}
	reference, _ := active[0].(map[string]any)
	name, _ := reference["name"].(string)
	return name
}

// timeIn is zero if the status has no such time.
func timeIn(object *unstructured.Unstructured, name string) time.Time {
	text, _, _ := unstructured.NestedString(object.Object, "status", name)
	parsed, _ := time.Parse(time.RFC3339, text)
	return parsed.UTC()
}
