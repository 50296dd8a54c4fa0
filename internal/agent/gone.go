package agent

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
)

// withdrawnAfter is how long kcp must have missed an APIExport. A shard also misses one until a cache has it.
const withdrawnAfter = 30 * time.Second

// isGone says whether kcp confirms that an API is unbound or withdrawn, or that the agent has lost its right to it. Discovery can't
// tell: it also lacks the API while krop is down.
func isGone(ctx context.Context, workspace *client, resource schema.GroupVersionResource) bool {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	// A workspace that is starting or moving forbids this too.
	isOpen := func() bool {
		_, err := workspace.objects.Resource(api.LogicalClusters).Get(ctx, api.LogicalCluster, metav1.GetOptions{})
		return err == nil
	}
	if resource.Version == "" || !isOpen() {
		return false
	}
	var bindings struct{ Items []apiBinding }
	body, err := workspace.raw.Get().AbsPath("/apis/apis.kcp.io/v1alpha2/apibindings").SetHeader("Accept", "application/json").DoRaw(ctx)
	if err == nil && json.Unmarshal(body, &bindings) == nil {
		own := slices.DeleteFunc(bindings.Items, func(b apiBinding) bool { return !b.isFor(resource.GroupResource()) })
		if !slices.ContainsFunc(own, func(b apiBinding) bool { return b.exportMissingFor() < withdrawnAfter }) {
			return true
		}
		if slices.ContainsFunc(own, func(b apiBinding) bool { return b.exportMissingFor() != 0 }) {
			return false // kcp may forbid requests meanwhile
		}
	}
	_, err = workspace.metadata.Resource(resource).List(ctx, metav1.ListOptions{Limit: 1})
	return apierrors.IsForbidden(err) && isOpen()
}

// apiBinding is what the agent reads of kcp's APIBinding.
type apiBinding struct {
	Spec struct {
		Reference struct{ Export struct{ Name string } }
	}
	Status struct {
		BoundResources []schema.GroupResource
		Conditions     []metav1.Condition
	}
}

// isFor also knows a binding that is not bound yet: an export has the name of its API.
func (b apiBinding) isFor(resource schema.GroupResource) bool {
	return b.Spec.Reference.Export.Name == resource.String() || slices.Contains(b.Status.BoundResources, resource)
}

func (b apiBinding) exportMissingFor() time.Duration {
	if valid := meta.FindStatusCondition(b.Status.Conditions, "APIExportValid"); valid != nil && valid.Reason == "APIExportNotFound" {
		return time.Since(valid.LastTransitionTime.Time)
	}
	return 0
}
