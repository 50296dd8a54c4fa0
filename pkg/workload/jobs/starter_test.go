package jobs

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload/exposed"
	"go.opendefense.cloud/krop/test/podscene"
)

// host has one CronJob, with the longest name that Kubernetes allows.
type host struct {
	*podscene.Scene
	cronJob *unstructured.Unstructured
	jobs    []*unstructured.Unstructured
	// unlisted Jobs were created after a request has read the others.
	unlisted int
}

func newHost(t *testing.T) *host {
	h, name := &host{Scene: podscene.New(t)}, strings.Repeat("n", 52)
	podscene.AddRow(h.Root, "nightly", batchv1.SchemeGroupVersion.WithResource("cronjobs"), "CronJob", name)
	h.cronJob = &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "batch/v1", "kind": "CronJob", "metadata": map[string]any{"name": name, "namespace": "default", "uid": name},
		"spec": map[string]any{"jobTemplate": map[string]any{"metadata": map[string]any{"labels": map[string]any{"a": "b"}}, "spec": map[string]any{"backoffLimit": int64(2)}}},
	}}
	h.cronJob.SetLabels(podscene.LabelsOf(h.Root))
	return h
}

func (h *host) OnHost(v1alpha1.HostKey) plane.Planes { return h }

func (h *host) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return h, nil
}

func (h *host) Find(_ context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	return h.cronJob, object, nil
}

func (h *host) List(_ context.Context, _ schema.GroupVersionResource, _ string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	return options.Deliver(h.jobs[:len(h.jobs)-h.unlisted]), nil
}

func (h *host) Create(_ context.Context, gvr schema.GroupVersionResource, job *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	if slices.ContainsFunc(h.jobs, func(other *unstructured.Unstructured) bool { return other.GetName() == job.GetName() }) {
		return nil, apierrors.NewAlreadyExists(gvr.GroupResource(), job.GetName())
	}
	job.SetUID(types.UID(job.GetName()))
	h.jobs = append(h.jobs, job)
	return job, nil
}

func (h *host) start(t *testing.T) error {
	starter := &Starter{Finder: exposed.Finder{Store: h, Planes: h}, Events: h}
	_, err := starter.Start(t.Context(), Request{Key: h.Root.Key})
	return err
}

func TestACronJobHasOneRequestedRunAtATime(t *testing.T) {
	h := newHost(t)
	if err := h.start(t); err != nil {
		t.Fatal(err)
	}
	job := h.jobs[0]
	limit, _, _ := unstructured.NestedInt64(job.Object, "spec", "backoffLimit")
	if !metav1.IsControlledBy(job, h.cronJob) || job.GetLabels()["a"] != "b" || limit != 2 || len(validation.IsDNS1123Label(job.GetName())) > 0 {
		t.Errorf("got %v", job)
	}
	for _, h.unlisted = range []int{1, 0} {
		if err := h.start(t); !apierrors.IsConflict(err) {
			t.Errorf("with %d unlisted: got %v", h.unlisted, err)
		}
	}
	job.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Failed", "status": "True"}}}
	if err := h.start(t); err != nil || len(h.jobs) != 2 || len(h.Events) != 2 {
		t.Errorf("after its end: got %v, %d Jobs and the events %+v", err, len(h.jobs), h.Events)
	}
}

func TestNoJobStartsUnlessTheCronJobIsTheInstancesAndMayChange(t *testing.T) {
	for name, change := range map[string]func(*host){
		"paused":      func(h *host) { h.Root.Paused = "paused" },
		"a copy":      func(h *host) { h.cronJob.SetUID("other") },
		"borrowed":    func(h *host) { v1alpha1.Annotate(h.cronJob, v1alpha1.AnnotationBorrowed, "true") },
		"not exposed": func(h *host) { h.Root.Newest.Nodes[0].Access.Run = false },
		"not written": func(h *host) { h.Root.Inventory.Resources[0].UID = "" },
		"one of two":  func(h *host) { podscene.AddRow(h.Root, "migration", jobResource, "Job", "m") },
	} {
		h := newHost(t)
		change(h)
		if err := h.start(t); err == nil || len(h.jobs)+len(h.Events) > 0 {
			t.Errorf("%s: got %v, and %d Jobs", name, err, len(h.jobs))
		}
	}
}
