package compose_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/workload"
)

func TestTheCauseOfALastStepsPodIsKeptWithTheData(t *testing.T) {
	const cause = "a Pod is unschedulable"
	f := withSteps(t, savedDisk+dumpJob)
	f.beginDeletion()
	_, result, err := f.composer.Teardown(f.Context(), f.request(), f.store)
	f.succeeds(err)
	if len(result.Unready.Children) != 1 {
		t.Fatalf("the Pods of %+v are checked, want those of the Job", result.Unready.Children)
	}
	jobs, err := f.client.BatchV1().Jobs(f.providerNamespace).List(f.Context(), metav1.ListOptions{})
	f.succeeds(err)
	job := &unstructured.Unstructured{}
	job.SetUID(jobs.Items[0].UID)
	job.SetAnnotations(jobs.Items[0].Annotations)
	request := f.request()
	request.Causes = workload.Causes{workload.VersionOf(job): {Reason: v1alpha1.ReasonUnschedulable, Summary: cause}}
	_, _, err = f.composer.Teardown(f.Context(), request, f.store)
	f.succeeds(err)

	f.expectPhase(v1alpha1.BeforeDeletionRunning, cause) // also without a new check, as after a restart
	f.editComposition(func(c *v1alpha1.Composition) { c.BeforeDeletion.StartedAt.Time = time.Now().Add(-time.Hour) })
	f.expectLeft("disk")
	if got := f.child("disk").Annotations[v1alpha1.AnnotationKeptBecause]; !strings.Contains(got, cause) {
		t.Errorf("the data is kept because %q", got)
	}
}
