package kcp

import (
	"cmp"
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/manifests"
)

// A shard of kcp v0.32 knows the custom kinds of its own workspaces only, so there krop borrows the built-in kind that kcp has for cached
// resources. kcp empties such a slice unless its cached resource and its partition exist, and its export refers to it.

var partitions = schema.GroupVersionResource{Group: "topology.kcp.io", Version: "v1alpha1", Resource: "partitions"}

// partitionName is the object in manifests.Partition.
const partitionName = "krop-no-shard"

// hasCachedResource says that kcp has found it.
func (s sliceStatus) hasCachedResource() bool {
	return meta.IsStatusConditionTrue(s.Conditions, "ResourceValid")
}

// keepsEndpoints says that kcp has found all that the slice refers to.
func (s sliceStatus) keepsEndpoints() bool {
	return s.hasCachedResource() && meta.IsStatusConditionTrue(s.Conditions, "APIExportValid") && meta.IsStatusConditionTrue(s.Conditions, "PartitionValid")
}

// prepareBorrowedSlice returns a slice that the export may refer to. before is the kind that it refers to now.
func (p *publication) prepareBorrowedSlice(ctx context.Context, before sliceKind) (*unstructured.Unstructured, error) {
	p.slices = p.on.slices
	slice, err := p.applySlice(ctx, map[string]any{"spec": map[string]any{
		p.on.cachedField: map[string]any{"path": p.client.home.String(), "name": cachedResourceName},
		"export":         map[string]any{"name": p.export.Name},
		"partition":      partitionName,
	}})
	if err != nil || before == p.slices && statusOf(slice).keepsEndpoints() {
		return slice, err
	}
	if err := p.ensurePartition(ctx); err != nil || p.dryRun != nil {
		return slice, err
	}
	if err := p.tryEndpoints(ctx); err != nil {
		return nil, err
	}
	return p.awaitSlice(ctx, slice, sliceStatus.hasCachedResource)
}

// tryEndpoints checks by a dry run that krop may write endpoints, and that kcp keeps all of their fields.
func (p *publication) tryEndpoints(ctx context.Context) error {
	tried := p.on.endpoints(ServiceURL("https://krop.invalid", p.export), nil)
	slice, err := p.patchEndpoints(ctx, tried, []string{metav1.DryRunAll})
	if err == nil && !equality.Semantic.DeepEqual(statusOf(slice).Endpoints, tried) {
		return fmt.Errorf("this version of kcp drops the field shards from the endpoints of a %s", p.slices.kind)
	}
	return err
}

func (p *publication) ensurePartition(ctx context.Context) error {
	objects, err := manifests.Objects(manifests.Partition)
	if err != nil {
		return err
	}
	_, err = p.dynamic.Resource(partitions).Apply(ctx, partitionName, objects[0], p.applyOptions())
	return explained(err, p.cluster, "patch and create", partitions.GroupResource())
}

// awaitSlice returns the slice once kcp has given it a status that fits.
func (p *publication) awaitSlice(ctx context.Context, slice *unstructured.Unstructured, fits func(sliceStatus) bool) (*unstructured.Unstructured, error) {
	status := statusOf(slice)
	if fits(status) {
		return slice, nil
	}
	err := awaitController(ctx, slicePoll, slicePatience, func(ctx context.Context) (done bool, err error) {
		if slice, err = p.dynamic.Resource(p.slices.resource).Get(ctx, p.export.Name, metav1.GetOptions{}); err != nil {
			return false, explained(err, p.cluster, "get", p.slices.resource.GroupResource())
		}
		status = statusOf(slice)
		return fits(status), nil
	})
	if wait.Interrupted(err) {
		return nil, apierrors.NewTimeoutError(fmt.Sprintf("kcp has not accepted the %s %s: %s", p.slices.kind, p.export.Name, status.objection()), 1)
	}
	return slice, err
}

func (s sliceStatus) objection() string {
	for _, condition := range s.Conditions {
		switch {
		case condition.Status == metav1.ConditionTrue:
		case s.hasCachedResource():
			return cmp.Or(condition.Message, condition.Type)
		default:
			return condition.Message + "; run krop bootstrap again, with the --endpoint-slices of krop serve"
		}
	}
	return "is its feature gate CacheAPIs on?"
}

func (p *publication) ensureBorrowedEndpoints(ctx context.Context, slice *unstructured.Unstructured, wanted []endpoint) error {
	slice, err := p.awaitSlice(ctx, slice, sliceStatus.keepsEndpoints)
	if err != nil {
		return err
	}
	had := statusOf(slice).Endpoints
	if equality.Semantic.DeepEqual(had, wanted) {
		return nil
	}
	p.changed = true
	if _, err = p.patchEndpoints(ctx, wanted, nil); err != nil || len(had) == 0 {
		return err
	}
	return p.ensurePartition(ctx) // if somebody has changed it, kcp adds its own addresses again and again
}
