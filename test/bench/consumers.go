package main

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed"
)

var (
	workspaces  = schema.GroupVersionResource{Group: "tenancy.kcp.io", Version: "v1alpha1", Resource: "workspaces"}
	apiBindings = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apibindings"}
	// untilServed is how often to try what a new workspace or binding doesn't serve yet.
	untilServed = wait.Backoff{Duration: pace, Steps: int(gonePatience / pace)}
)

// addConsumer makes a workspace that binds an API and has one instance of it, with five children. It is the administrator of kcp who does that: a
// user for each would need connections of their own.
func (b *bench) addConsumer(ctx context.Context, i int) error {
	name := fmt.Sprintf("consumer-%d", i)
	workspace := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": workspaces.GroupVersion().String(), "kind": "Workspace", "metadata": map[string]any{"name": name},
		"spec": map[string]any{"type": map[string]any{"name": "universal", "path": "root"}},
	}}
	root, err := b.administrator(testbed.Admin.Workspace())
	if err != nil {
		return err
	}
	if _, err := root.Resource(workspaces).Create(ctx, workspace, metav1.CreateOptions{}); err != nil {
		return err
	}
	if err := b.bind(ctx, testbed.Provider, testbed.User(name), fives); err != nil {
		return fmt.Errorf("binding of %s: %w", name, err)
	}
	own, err := b.administrator(testbed.User(name).Workspace())
	if err != nil {
		return err
	}
	err = onceServed(func() error { return create(ctx, own, fives, instance("Five", "only")) })
	if err != nil {
		return fmt.Errorf("instance of %s: %w", name, err)
	}
	return nil
}

func notServedYet(err error) bool {
	// kcp reads an export's endpoints from its cache server, which may get them after the blueprint is Ready.
	lacksEndpoints := apierrors.IsInternalError(err) && strings.Contains(err.Error(), "contact APIExport owner")
	return lacksEndpoints || apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsServiceUnavailable(err)
}

// administrator is a client of kcp's administrator for a workspace. All of them share their connections.
func (b *bench) administrator(workspace string) (dynamic.Interface, error) {
	config, err := b.bed.Config(testbed.Admin)
	if err != nil {
		return nil, err
	}
	config = rest.CopyConfig(config)
	config.Host = strings.TrimSuffix(config.Host, testbed.Admin.Workspace()) + workspace
	return dynamic.NewForConfig(config)
}
