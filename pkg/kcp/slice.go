package kcp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/api/wire"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// An endpoint slice tells kcp's shards where krop serves an export. It is of krop's own kind, or of one that krop borrows from kcp:
// sliceFacts says which.

// sliceKind is a kind of endpoint slices.
type sliceKind struct {
	resource schema.GroupVersionResource
	kind     string
}

// isBorrowed says that it is kcp's kind for cached resources, of any version.
func (k sliceKind) isBorrowed() bool { return k.resource.Group == cacheGroup.Group }

const (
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
	for _, kind := range allSliceKinds() {
		if kind.kind == export.Spec.Resources[0].Storage.Virtual.Reference.Kind {
			return kind
		}
	}
	return sliceKind{}
}

func allSliceKinds() []sliceKind {
	kinds := []sliceKind{ownSlices}
	for _, version := range versions {
		kinds = append(kinds, version.slices)
	}
	return kinds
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

// ensureRoutedExport writes the export and its slice. Requests fail while an export that moves from another slice waits for the new
// one, so all that can be done is done before.
func (p *publication) ensureRoutedExport(ctx context.Context, existing *apisv1alpha2.APIExport, schemas []string) (*apisv1alpha2.APIExport, error) {
	if p.stored {
		return p.ensureExport(ctx, existing, schemas)
	}
	before := sliceKindOf(existing)
	slice, wanted, err := p.prepareRoute(ctx, before)
	if err == nil {
		err = p.ensureLogSchema(ctx, existing, schemas)
	}
	if err != nil {
		return nil, err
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
	if p.slices == p.on.slices {
		err = p.ensureBorrowedEndpoints(ctx, slice, wanted)
	}
	// A move is complete when the new slice has krop's endpoints. One that was interrupted may find kcp's own there.
	isMoving := existing != nil && (before != p.slices || !equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted))
	if err == nil && isMoving {
		err = p.deleteUnusedSlices(ctx)
	}
	return export, err
}

// prepareRoute does what is possible before the export refers to its slice. It returns that slice as it has found it, and the
// endpoints that it should have.
func (p *publication) prepareRoute(ctx context.Context, before sliceKind) (*unstructured.Unstructured, []endpoint, error) {
	address, err := p.client.serviceURL(ctx, p.export)
	if err != nil {
		return nil, nil, err
	}
	slice, err := p.prepareSlice(ctx, before)
	if err != nil {
		return nil, nil, err
	}
	wanted := p.wantedEndpoints(ctx, address, slice)
	if p.isHome() && !equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted) {
		wanted = withoutShardNames(wanted) // an earlier release may still run; krop serve adds them
	}
	switch {
	case p.slices == ownSlices:
		err = p.ensureOwnEndpoints(ctx, slice, wanted)
		if err == nil && before.isBorrowed() && p.dryRun == nil {
			err = p.awaitCaching(ctx)
		}
	case p.isHome():
		err = p.storeAddress(ctx, address)
	}
	return slice, wanted, err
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

// wantedEndpoints are those for kcp's shards. While these are unknown, no shard loses the address that it has.
func (p *publication) wantedEndpoints(ctx context.Context, address string, slice *unstructured.Unstructured) []endpoint {
	if p.on.isFormer(p.slices) {
		return statusOf(slice).Endpoints
	}
	// On v0.32, krop's kind has one address where it stores krop's own, and where an earlier release may still read it.
	hasOneAddress := p.isHome() || p.client.sliceChoice != wire.SliceKrop
	if p.slices == ownSlices && !p.on.selectsShards && hasOneAddress {
		return []endpoint{forAllShards(address)}
	}
	shards := p.client.knownShards(ctx)
	had := slices.DeleteFunc(statusOf(slice).Endpoints, func(e endpoint) bool { return !strings.Contains(e.URL, ServiceURL("", p.export)) })
	if len(shards) == 0 && len(had) > 1 {
		return had
	}
	return p.on.endpoints(address, shards)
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

// deleteUnusedSlices deletes the export's slices of all kinds but p.slices, which is empty for an export that is withdrawn.
func (p *publication) deleteUnusedSlices(ctx context.Context) (failed error) {
	for _, kind := range allSliceKinds() {
		storesAddress := kind == ownSlices && p.isHome()
		if kind != p.slices && !storesAddress {
			_, err := p.delete(ctx, kind.resource)
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
