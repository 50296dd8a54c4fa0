package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/test/testbed"
)

// consumer uses the gadgets of one provider at a time.
type consumer struct {
	user testbed.User
	*client
	history *history
	ledger  *ledger
	standing

	// moving is held while the workspace, its binding or a namespace is deleted and made again.
	moving sync.Mutex
	// from is whose gadgets are bound. moving is held.
	from *provider
	// moved says that the binding was deleted since the last round's end. moving is held.
	moved bool
	// emptied says the same of the namespace that is deleted now and then.
	emptied bool
	// reluctant says that a claim is rejected. moving is held.
	reluctant bool
}

const (
	bindingsPath = "/apis/apis.kcp.io/v1alpha2/apibindings"
	bindingPath  = bindingsPath + "/" + resource
	namespaces   = "/api/v1/namespaces"
)

// gadgetsPath is that of the instances in a namespace.
func gadgetsPath(version, namespace string) string {
	return fmt.Sprintf("/apis/%s/%s/namespaces/%s/%s", group, version, namespace, resource)
}

// bind binds a provider's gadgets, and says what is wrong unless they are served and all claims are accepted.
func (c *consumer) bind(ctx context.Context, to *provider) error {
	binding := map[string]any{
		"apiVersion": "apis.kcp.io/v1alpha2", "kind": "APIBinding", "metadata": map[string]any{"name": resource},
		"spec": map[string]any{"reference": map[string]any{"export": map[string]any{"path": to.user.Workspace(), "name": export}}},
	}
	a := c.send(ctx, http.MethodPost, bindingsPath, jsonType, binding)
	if a.err != nil && a.code != http.StatusConflict {
		return fmt.Errorf("%s binds gadgets of %s: %w", c.user, to.user, a.err)
	}
	if err := c.accept(ctx, ""); err != nil {
		return err
	}
	if _, err := c.instances(ctx); err != nil {
		return err
	}
	return nil
}

// unbind deletes the binding, and says what is wrong unless it is gone.
func (c *consumer) unbind(ctx context.Context) error { return c.delete(ctx, bindingPath) }

// claim is one of an APIBinding.
type claim struct {
	Group        string    `json:"group"`
	Resource     string    `json:"resource"`
	IdentityHash string    `json:"identityHash,omitempty"`
	Verbs        []string  `json:"verbs"`
	State        string    `json:"state,omitempty"`
	Selector     *matchAll `json:"selector,omitempty"`
}

type matchAll struct {
	MatchAll bool `json:"matchAll"`
}

// binding is what matters here of an APIBinding.
type binding struct {
	Spec struct {
		PermissionClaims []claim `json:"permissionClaims"`
	} `json:"spec"`
	Status struct {
		ExportPermissionClaims []claim `json:"exportPermissionClaims"`
	} `json:"status"`
}

// accept accepts what the export claims, apart from one resource, and says what is wrong unless kcp has seen to it.
func (c *consumer) accept(ctx context.Context, not string) error {
	a := c.get(ctx, bindingPath)
	if a.err != nil {
		return fmt.Errorf("binding of %s: %w", c.user, a.err)
	}
	var now binding
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(a.object.Object, &now); err != nil {
		return fmt.Errorf("binding of %s: %w", c.user, err)
	}
	wanted := answersTo(now.Status.ExportPermissionClaims, not)
	if slices.EqualFunc(wanted, now.Spec.PermissionClaims, claim.same) {
		return testbed.ConditionIs(a.object, "Ready", "True")
	}
	a = c.send(ctx, http.MethodPatch, bindingPath, mergePatch, map[string]any{"spec": map[string]any{"permissionClaims": wanted}})
	if a.err != nil {
		return fmt.Errorf("binding of %s: %w", c.user, a.err)
	}
	return fmt.Errorf("binding of %s: its claims have just been answered", c.user)
}

// answersTo are a consumer's. Reviews are for those who reach krop without kcp.
func answersTo(claims []claim, not string) []claim {
	var answers []claim
	for _, each := range claims {
		if each.Resource == "subjectaccessreviews" {
			continue
		}
		each.State, each.Selector = "Accepted", &matchAll{MatchAll: true}
		if each.Resource == not {
			each.State = "Rejected"
		}
		answers = append(answers, each)
	}
	return answers
}

func (c claim) same(other claim) bool {
	return c.Group == other.Group && c.Resource == other.Resource && c.IdentityHash == other.IdentityHash &&
		c.State == other.State && slices.Equal(c.Verbs, other.Verbs)
}

// settings is the ConfigMap of each consumer that its instances read, and the blueprint's resource for it.
const (
	settings     = "settings"
	configMaps   = namespaces + "/default/configmaps"
	settingsPath = configMaps + "/" + settings
)

// addSettings creates what instances read, unless it is there.
func (c *consumer) addSettings(ctx context.Context, text string) error {
	return c.add(ctx, configMaps, map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": settings}, "data": map[string]any{"text": text},
	})
}

// replaceSettings deletes what instances read, and creates it with another text. Children wait for it, and stay.
func (c *consumer) replaceSettings(ctx context.Context, text string) error {
	if err := until(ctx, patience, func(ctx context.Context) error { return c.delete(ctx, settingsPath) }); err != nil {
		return err
	}
	return until(ctx, patience, func(ctx context.Context) error { return c.addSettings(ctx, text) })
}

// setting is what instances have to read.
func (c *consumer) setting(ctx context.Context) (string, error) {
	a := c.get(ctx, settingsPath)
	if a.err != nil {
		return "", fmt.Errorf("settings of %s: %w", c.user, a.err)
	}
	text, _, err := unstructured.NestedString(a.object.Object, "data", "text")
	return text, err
}

// instances are all of the workspace.
func (c *consumer) instances(ctx context.Context) ([]unstructured.Unstructured, error) {
	return c.list(ctx, fmt.Sprintf("/apis/%s/%s/%s", group, firstVersion, resource))
}
