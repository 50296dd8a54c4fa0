package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// isUsable says whether objects of a binding's kinds can be created. kcp calls the binding Ready before that.
func (b *binder) isUsable(ctx context.Context, object *unstructured.Unstructured) bool {
	return isReady(object) &&
		!slices.ContainsFunc(bindingOf(object).bound, func(resource schema.GroupResource) bool { return !b.isServed(ctx, resource) })
}

// claimedAPI is what a permission claim is for.
type claimedAPI struct {
	Group        string `json:"group"`
	Resource     string `json:"resource"`
	IdentityHash string `json:"identityHash"`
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
func (b *binder) isServed(ctx context.Context, resource schema.GroupResource) bool {
	if resource.Group == "" {
		return true // no blueprint has this group
	}
	group := &metav1.APIGroup{}
	if err := b.workspace.Get().AbsPath("/apis", resource.Group).Do(ctx).Into(group); err != nil {
		return apierrors.IsForbidden(err)
	}
	return slices.ContainsFunc(group.Versions, func(version metav1.GroupVersionForDiscovery) bool {
		err := b.workspace.Get().AbsPath("/apis", version.GroupVersion, resource.Resource).Param("limit", "1").Do(ctx).Error()
		return err == nil || apierrors.IsForbidden(err) || apierrors.IsMethodNotSupported(err)
	})
}
