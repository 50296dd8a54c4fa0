package jobs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

const (
	// instantiate is the annotation of kubectl create job --from.
	instantiate = "cronjob.kubernetes.io/instantiate"
	// suffixBytes are ten digits. Kubernetes leaves eleven characters of a Job's name to what follows that of its CronJob.
	suffixBytes = 5
)

var jobResource = batchv1.SchemeGroupVersion.WithResource("jobs")

// instantiate creates a Job from a CronJob, and returns its name. It refuses while another Job of the CronJob runs, so that a consumer
// cannot fill the host with them.
func (s *Starter) instantiate(ctx context.Context, query exposed.Query, child exposed.Child) (string, error) {
	cronJob, err := s.Finder.Read(ctx, query, child)
	if err != nil {
		return "", err
	}
	if cronJob == nil || cronJob.Object.GetDeletionTimestamp() != nil {
		return "", errAbsent
	}
	earlier, err := workload.Behind(ctx, cronJob.Host, child.Of.Key, workload.Live{Key: child.Key(), Object: cronJob.Object}, jobResource)
	if err != nil {
		return "", query.HostError(err)
	}
	errRuns := conflict(fmt.Sprintf("a Job of resource %q is still running: try again when it has ended", child.Path))
	if slices.ContainsFunc(earlier, isUnfinished) {
		return "", errRuns
	}
	job := jobOf(cronJob.Object, earlier)
	_, err = cronJob.Host.Create(ctx, jobResource, job, plane.WriteOptions{FieldManager: engine.FieldManager(child.Of.Object.GetUID())})
	if apierrors.IsAlreadyExists(err) {
		return "", errRuns
	}
	if err != nil {
		return "", query.HostError(err)
	}
	return job.GetName(), nil
}

func isUnfinished(job *unstructured.Unstructured) bool {
	return !readiness.HasFinished(readiness.Input{Object: job})
}

// jobOf is controlled by the CronJob. So Kubernetes removes it like the scheduled ones, and its logs count as the CronJob's.
func jobOf(cronJob *unstructured.Unstructured, earlier []*unstructured.Unstructured) *unstructured.Unstructured {
	template, _, _ := unstructured.NestedMap(cronJob.Object, "spec", "jobTemplate")
	from := &unstructured.Unstructured{Object: template}
	job := &unstructured.Unstructured{Object: map[string]any{"spec": template["spec"]}}
	job.SetGroupVersionKind(workloads.Job.WithVersion(jobResource.Version))
	job.SetNamespace(cronJob.GetNamespace())
	job.SetName(cronJob.GetName() + "-" + suffixAfter(cronJob, earlier))
	job.SetLabels(from.GetLabels())
	job.SetAnnotations(from.GetAnnotations())
	v1alpha1.Annotate(job, instantiate, "manual")
	job.SetOwnerReferences([]metav1.OwnerReference{{
		APIVersion: cronJob.GetAPIVersion(), Kind: cronJob.GetKind(), Name: cronJob.GetName(), UID: cronJob.GetUID(), Controller: new(true),
	}})
	return job
}

// suffixAfter is the same for two requests that have seen the same Jobs. So only one of them creates a Job, also at two replicas.
func suffixAfter(cronJob *unstructured.Unstructured, earlier []*unstructured.Unstructured) string {
	uids := []types.UID{cronJob.GetUID()}
	for _, job := range earlier {
		uids = append(uids, job.GetUID())
	}
	slices.Sort(uids)
	sum := sha256.Sum256(fmt.Append(nil, uids))
	return hex.EncodeToString(sum[:suffixBytes])
}
