package offerings

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/internal/progress"
)

// isUsable says whether objects of a binding's kinds can be created. kcp calls the binding Ready before that.
func (c *Client) isUsable(ctx context.Context, object *unstructured.Unstructured) bool {
	return isReady(object) &&
		!slices.ContainsFunc(bindingOf(object).bound, func(api claimedAPI) bool { return !c.isServed(ctx, api.groupResource()) })
}

// claimedAPI is what a permission claim is for.
type claimedAPI struct {
	Group        string `json:"group"`
	Resource     string `json:"resource"`
	IdentityHash string `json:"identityHash,omitempty"`
}

func (a claimedAPI) groupResource() schema.GroupResource {
	return schema.GroupResource{Group: a.Group, Resource: a.Resource}
}

// isReady says whether the binding is bound and kcp has applied the claims as they are answered now. It doesn't wait for a claim on another
// export's API that kcp has failed to apply: that API may be bound next.
func isReady(object *unstructured.Unstructured) bool {
	var content struct {
		Spec struct {
			Claims []struct {
				claimedAPI `json:",inline"`
				State      string `json:"state"`
			} `json:"permissionClaims"`
		} `json:"spec"`
		Status struct {
			Applied    []claimedAPI       `json:"appliedPermissionClaims"`
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	if raw, err := object.MarshalJSON(); err != nil || json.Unmarshal(raw, &content) != nil {
		return false
	}
	hasFailed := meta.IsStatusConditionFalse(content.Status.Conditions, "PermissionClaimsApplied")
	for _, claim := range content.Spec.Claims {
		isPending := slices.Contains(content.Status.Applied, claim.claimedAPI) != (claim.State == "Accepted")
		if isPending && (claim.IdentityHash == "" || !hasFailed) {
			return false
		}
	}
	return meta.IsStatusConditionTrue(content.Status.Conditions, "Ready")
}

// unmetConditions has a line for each condition of a binding that is not true.
func unmetConditions(object *unstructured.Unstructured) (lines string) {
	var content struct {
		Status struct {
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	if object == nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &content) != nil {
		return ""
	}
	for _, condition := range content.Status.Conditions {
		if condition.Status != metav1.ConditionTrue {
			lines += fmt.Sprintf("\n  %s: %q", condition.Type, cmp.Or(condition.Message, condition.Reason))
		}
	}
	return lines
}

// isServed says whether discovery has the group of a resource, and a list of it is answered. Whoever may bind an API need not be allowed to
// list its objects.
func (c *Client) isServed(ctx context.Context, resource schema.GroupResource) bool {
	if resource.Group == "" {
		return true // no blueprint has this group
	}
	group := &metav1.APIGroup{}
	if err := c.workspace.Get().AbsPath("/apis", resource.Group).Do(ctx).Into(group); err != nil {
		return apierrors.IsForbidden(err)
	}
	return slices.ContainsFunc(group.Versions, func(version metav1.GroupVersionForDiscovery) bool {
		err := c.workspace.Get().AbsPath("/apis", version.GroupVersion, resource.Resource).Param("limit", "1").Do(ctx).Error()
		return err == nil || apierrors.IsForbidden(err) || apierrors.IsMethodNotSupported(err)
	})
}

// await polls a binding, which takes some seconds.
func (c *Client) await(ctx context.Context, name string, done func(context.Context, *unstructured.Unstructured) bool) error {
	defer progress.Step(ctx, "Waiting for the APIBinding "+name)()
	var last *unstructured.Unstructured
	err := wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, max(cmp.Or(c.options.Timeout, DefaultTimeout), time.Second), true, func(ctx context.Context) (bool, error) {
		now, err := c.bindings.Get(ctx, name, metav1.GetOptions{})
		if deadline, _ := ctx.Deadline(); err != nil && last != nil && time.Until(deadline) < time.Second {
			return false, nil // the client's rate limiter refuses a request that would come too late
		}
		if err != nil {
			return false, err
		}
		last = now
		return done(ctx, now), nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the APIBinding %s is not ready yet: read its conditions by kubectl describe apibinding %s%s", name, name, unmetConditions(last))
	}
	return err
}
