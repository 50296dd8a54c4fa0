package main

import (
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/test/testbed"
)

var (
	apiBindings = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apibindings"}
	// untilServed is how often to try what a new workspace or binding doesn't serve yet.
	untilServed = wait.Backoff{Duration: pace, Steps: int(gonePatience / pace)}
)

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
