package offerings

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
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

	"go.opendefense.cloud/krop/internal/client/discovered"
	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

var errNotReady = errors.New("is not ready yet")

// awaitUsable waits until kubectl can create objects of a binding's kinds. kcp calls the binding Ready before that.
func (c *Client) awaitUsable(ctx context.Context, name string) error {
	var unserved error
	err := c.await(ctx, name, func(ctx context.Context, now *unstructured.Unstructured) bool {
		if !isReady(now) {
			unserved = nil
			return false
		}
		err := c.checkServed(ctx, bindingOf(now).bound)
		if unserved == nil || !isAboutToEnd(ctx) { // a request that is cut short hides the cause
			unserved = err
		}
		return err == nil
	})
	if errors.Is(err, errNotReady) && unserved != nil {
		return fmt.Errorf("the APIBinding %s is ready, but its API cannot be used yet: %s\n"+
			"Run the command again. If that does not help, tell the provider, or ask kcp's administrator to run krop check --trial",
			name, quote.Text(unserved.Error()))
	}
	return err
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

func (c *Client) checkServed(ctx context.Context, apis []claimedAPI) error {
	for _, api := range apis {
		if api.Group == "" {
			continue // no blueprint has this group
		}
		// Whoever may bind an API need not be allowed to read discovery, or to list its objects.
		err := c.findAndList(ctx, api)
		if err != nil && !apierrors.IsForbidden(err) {
			return err
		}
	}
	return nil
}

// findAndList asks for no particular verb: an export that is not krop's may have a kind that can only be read, or only be created.
func (c *Client) findAndList(ctx context.Context, api claimedAPI) error {
	group, err := discovered.Read(ctx, c.workspace, api.Group)
	if err != nil {
		return err
	}
	found, err := group.Find(api.Resource)
	if err != nil {
		return err
	}
	err = c.workspace.Get().AbsPath("/apis", found.Group, found.Version, found.Resource).Param("limit", "1").Do(ctx).Error()
	if err != nil && !apierrors.IsMethodNotSupported(err) {
		return fmt.Errorf("listing %s: %w", api.groupResource(), err)
	}
	return nil
}

// isAboutToEnd says that a request may fail for lack of time: the client's rate limiter refuses one that would come too late.
func isAboutToEnd(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return ctx.Err() != nil || time.Until(deadline) < time.Second
}

// await polls a binding, which takes some seconds.
func (c *Client) await(ctx context.Context, name string, done func(context.Context, *unstructured.Unstructured) bool) error {
	defer progress.Step(ctx, "Waiting for the APIBinding "+name)()
	var last *unstructured.Unstructured
	err := wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, max(cmp.Or(c.options.Timeout, DefaultTimeout), time.Second), true, func(ctx context.Context) (bool, error) {
		now, err := c.bindings.Get(ctx, name, metav1.GetOptions{})
		if err != nil && last != nil && isAboutToEnd(ctx) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		last = now
		return done(ctx, now), nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the APIBinding %s %w: read its conditions by kubectl describe apibinding %s%s", name, errNotReady, name, unmetConditions(last))
	}
	return err
}
