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

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// goneAfter is how long an API must be absent before deletions stop waiting for it. A binding or a role may be about to be replaced,
// and a shard misses an APIExport until a cache has it.
const goneAfter = 30 * time.Second

// absence begins when kcp first confirms it, and ends when the API works again.
type absence struct{ since time.Time }

// lasts takes the time of a confirmation.
func (a *absence) lasts(now time.Time) bool {
	if a.since.IsZero() {
		a.since = now
	}
	return now.Sub(a.since) >= goneAfter
}

// isAbsent says whether kcp confirms that an API is unbound or withdrawn, or that the agent has lost its right to it. Discovery can't
// tell: it also lacks the API while krop is down.
func isAbsent(ctx context.Context, workspace *client, resource schema.GroupVersionResource) bool {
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
	serves := func(b apiBinding) bool { return b.isFor(resource.GroupResource()) && !b.lacksExport() }
	if err == nil && json.Unmarshal(body, &bindings) == nil && !slices.ContainsFunc(bindings.Items, serves) {
		return true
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

func (b apiBinding) lacksExport() bool {
	valid := meta.FindStatusCondition(b.Status.Conditions, "APIExportValid")
	return valid != nil && valid.Reason == "APIExportNotFound"
}
