package kcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// An endpoint slice tells kcp's shards where krop serves an export. A shard knows the custom kinds of its own workspaces only, so krop
// uses the built-in kind that kcp has for cached resources. kcp empties such a slice unless its cached resource and its partition exist,
// and its export refers to it.

// sliceKind is a kind of endpoint slices.
type sliceKind struct {
	resource schema.GroupVersionResource
	kind     string
}

var partitions = schema.GroupVersionResource{Group: "topology.kcp.io", Version: "v1alpha1", Resource: "partitions"}

const (
	// partitionName is the object in manifests.Partition.
	partitionName = "krop-no-shard"
	// slicePoll is short, since requests fail while an export that has moved to a new slice waits for its endpoints.
	slicePoll = 25 * time.Millisecond
	// slicePatience is many times what kcp takes to bring an export to its cache server and to check the slice.
	slicePatience = 10 * time.Second
)

// sliceKindOf is the kind that an export refers to. It is empty if there is no export, or if krop doesn't write that kind.
func sliceKindOf(export *apisv1alpha2.APIExport) sliceKind {
	if export == nil || len(export.Spec.Resources) == 0 || isStored(export.Spec.Resources[0]) {
		return sliceKind{}
	}
	kind := export.Spec.Resources[0].Storage.Virtual.Reference.Kind
	for _, version := range versions {
		if version.slices.kind == kind {
			return version.slices
		}
	}
	if kind == legacySlices.kind {
		return legacySlices
	}
	return sliceKind{}
}

// sliceStatus is what the statuses of all kinds of slices have in common.
type sliceStatus struct {
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Endpoints  []endpoint         `json:"endpoints"`
}

func statusOf(slice *unstructured.Unstructured) sliceStatus {
	var typed struct {
		Status sliceStatus `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(slice.Object, &typed); err != nil {
		return sliceStatus{}
	}
	return typed.Status
}

// hasCachedResource says that kcp has found it.
func (s sliceStatus) hasCachedResource() bool {
	return meta.IsStatusConditionTrue(s.Conditions, "ResourceValid")
}

// keepsEndpoints says that kcp has found all that the slice refers to.
func (s sliceStatus) keepsEndpoints() bool {
	return s.hasCachedResource() && meta.IsStatusConditionTrue(s.Conditions, "APIExportValid") && meta.IsStatusConditionTrue(s.Conditions, "PartitionValid")
}

// ensureRoutedExport writes the slice, the export, and then the slice's endpoints. Requests for an export that moves from another slice
// fail between the last two, so all that can be checked is checked before.
func (p *publication) ensureRoutedExport(ctx context.Context, existing *apisv1alpha2.APIExport, schemas []string) (*apisv1alpha2.APIExport, error) {
	if p.stored {
		return p.ensureExport(ctx, existing, schemas)
	}
	address, err := p.client.serviceURL(ctx, p.export)
	if err == nil && p.isHome() {
		err = p.ensureLegacySlice(ctx, address) // serviceURL reads it
	}
	if err != nil {
		return nil, err
	}
	before := sliceKindOf(existing)
	slice, err := p.prepareSlice(ctx, before)
	if apierrors.IsForbidden(err) && before != p.on.slices {
		return p.ensureLegacyExport(ctx, existing, schemas, address, err)
	}
	if err != nil {
		return nil, err
	}
	wanted := p.wantedEndpoints(ctx, address, slice)
	if p.isHome() && !equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted) {
		wanted = withoutShardNames(wanted) // an earlier release may still run; krop serve adds them
	}
	if existing != nil && before != p.slices { // a move must not end halfway
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 2*slicePatience)
		defer cancel()
	}
	export, err := p.ensureExport(ctx, existing, schemas)
	if err != nil || p.dryRun != nil {
		return export, err
	}
	// A move is complete when the new slice has krop's endpoints. One that was interrupted may find kcp's own there.
	isMoving := existing != nil && (before != p.slices || !equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted))
	if err = p.ensureEndpoints(ctx, slice, wanted); err == nil && isMoving && !p.isHome() {
		_, err = p.delete(ctx, legacySlices.resource)
	}
	return export, err
}

// prepareSlice returns a slice that the export may refer to. before is the kind that it refers to now.
func (p *publication) prepareSlice(ctx context.Context, before sliceKind) (*unstructured.Unstructured, error) {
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

func (p *publication) applySlice(ctx context.Context, content map[string]any) (*unstructured.Unstructured, error) {
	wanted := &unstructured.Unstructured{Object: content}
	wanted.SetGroupVersionKind(p.slices.resource.GroupVersion().WithKind(p.slices.kind))
	wanted.SetName(p.export.Name)
	wanted.SetLabels(map[string]string{v1alpha1.LabelBlueprint: p.owner})
	slice, err := p.dynamic.Resource(p.slices.resource).Apply(ctx, p.export.Name, wanted, p.applyOptions())
	return slice, explained(err, p.cluster, "patch and create", p.slices.resource.GroupResource())
}

func (p *publication) applyOptions() metav1.ApplyOptions {
	return metav1.ApplyOptions{FieldManager: fieldManager, Force: true, DryRun: p.dryRun}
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
	err := wait.PollUntilContextTimeout(ctx, slicePoll, slicePatience, true, func(ctx context.Context) (done bool, err error) {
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
			return condition.Message + "; run krop bootstrap again"
		}
	}
	return "is its feature gate CacheAPIs on?"
}

// wantedEndpoints are those for kcp's shards. While these are unknown, no shard loses the address that it has.
func (p *publication) wantedEndpoints(ctx context.Context, address string, slice *unstructured.Unstructured) []endpoint {
	shards := p.client.knownShards(ctx)
	had := slices.DeleteFunc(statusOf(slice).Endpoints, func(e endpoint) bool { return !strings.Contains(e.URL, ServiceURL("", p.export)) })
	if len(shards) == 0 && len(had) > 1 {
		return had
	}
	return p.on.endpoints(address, shards)
}

func (p *publication) ensureEndpoints(ctx context.Context, slice *unstructured.Unstructured, wanted []endpoint) error {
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

// patchEndpoints replaces all addresses.
func (p *publication) patchEndpoints(ctx context.Context, endpoints []endpoint, dryRun []string) (*unstructured.Unstructured, error) {
	patch, err := json.Marshal(map[string]sliceStatus{"status": {Endpoints: endpoints}})
	if err != nil {
		return nil, fmt.Errorf("endpoint slice %s: %w", p.export.Name, err)
	}
	options := metav1.PatchOptions{FieldManager: fieldManager, DryRun: dryRun}
	slice, err := p.dynamic.Resource(p.slices.resource).Patch(ctx, p.export.Name, types.MergePatchType, patch, options, "status")
	return slice, explained(err, p.cluster, "patch the status of", p.slices.resource.GroupResource())
}

// deleteSlices deletes the export's slice, of whichever kind it is.
func (p *publication) deleteSlices(ctx context.Context) error {
	_, failed := p.delete(ctx, legacySlices.resource)
	for _, version := range versions {
		_, err := p.delete(ctx, version.slices.resource)
		failed = errors.Join(failed, err)
	}
	return failed
}
