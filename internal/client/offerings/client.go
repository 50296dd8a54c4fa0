// Package offerings finds providers' APIs and binds them, with a consumer's own credentials. The commands and the page share it.
//
// What an export says is its provider's text. Only its claims, its identity and its logical cluster are facts, since kcp enforces them.
package offerings

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// DefaultTimeout is many times what kcp takes for a binding. With no Timeout, it still bounds the wait for an export's claims.
const DefaultTimeout = 30 * time.Second

// Values of Options.DryRun.
const (
	DryRunClient = "client"
	DryRunServer = "server"
)

// Options say how to bind. All but BindingName also apply to the new bindings of what an offering needs.
type Options struct {
	// BindingName defaults to that of the existing binding, or else to the first part of the export's name.
	BindingName string
	// Reject are claims, such as secrets or deployments.apps, or * for all.
	Reject []string
	// Accept names claims in the same way. Others that the binding rejects stay rejected.
	Accept []string
	// Claims is ClaimsAll, ClaimsOwn, or empty for ClaimsOwn on Secrets and on claims with a default selector.
	Claims string
	// DryRun is DryRunClient, DryRunServer or empty.
	DryRun string
	// Timeout is how long to wait until each API can be used. 0 does not wait.
	Timeout time.Duration
	// SkipNeeds binds only the offering.
	SkipNeeds bool
	// BindToAsk lets Plan create a binding that accepts nothing, to learn the claims of an offering that the user may not read.
	BindToAsk bool
	// Confirm is asked by Plan for each step that needs a confirmation. nil declines all.
	Confirm func(Step) bool
}

// Client works in one consumer's workspace.
type Client struct {
	options   Options
	config    *rest.Config
	bindings  dynamic.ResourceInterface
	workspace rest.Interface
}

// New returns a client for the workspace of config. It sends no request.
func New(config *rest.Config, options Options) (*Client, error) {
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	apis, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	return &Client{options: options, config: config, bindings: objects.Resource(apiBindings), workspace: apis.RESTClient()}, nil
}

func (c *Client) listBindings(ctx context.Context) ([]unstructured.Unstructured, error) {
	list, err := c.bindings.List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("this is no workspace of kcp. For an ordinary cluster, bind the API in its workspace, and run krop connect: %w", err)
	}
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

// ExportOf is the export that a resource is bound from; empty if the user may not know.
func (c *Client) ExportOf(ctx context.Context, resource schema.GroupResource) string {
	bindings, _ := c.listBindings(ctx)
	if found := bindingFor(bindings, resource); found != nil {
		return bindingOf(found).export.String()
	}
	return ""
}

// bindingFor is nil if the resource is not bound.
func bindingFor(bindings []unstructured.Unstructured, resource schema.GroupResource) *unstructured.Unstructured {
	for i := range bindings {
		if slices.ContainsFunc(bindingOf(&bindings[i]).bound, func(api claimedAPI) bool { return api.groupResource() == resource }) {
			return &bindings[i]
		}
	}
	return nil
}

// isWorkspacePath keeps a text from changing the rest of a request's address.
func isWorkspacePath(text string) bool {
	path, isValid := logicalcluster.NewValidatedPath(text)
	return isValid && path != logicalcluster.Wildcard
}

// exportsIn are those of a workspace. The empty path is the consumer's own.
func (c *Client) exportsIn(path string) (dynamic.ResourceInterface, error) {
	config := rest.CopyConfig(c.config)
	if path != "" {
		if !isWorkspacePath(path) {
			return nil, notAPath(path)
		}
		host, _, found := strings.Cut(config.Host, "/clusters/")
		if !found {
			return nil, fmt.Errorf("%s is not the address of a workspace in kcp: it has no /clusters/", config.Host)
		}
		config.Host = host + "/clusters/" + path
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return client.Resource(apiExports), nil
}

func notAPath(text string) error {
	return apierrors.NewBadRequest(fmt.Sprintf("%q is not the path of a workspace, such as root:provider", text))
}

// export is what is read of an APIExport.
type export struct {
	asked  exportClaims
	serves []claimedAPI
}

func (c *Client) readExport(ctx context.Context, name Name) (export, error) {
	exports, err := c.exportsIn(name.Path)
	if err != nil {
		return export{}, err
	}
	object, err := exports.Get(ctx, name.Name, metav1.GetOptions{})
	if err != nil {
		return export{}, err
	}
	return exportOf(object)
}

func exportOf(object *unstructured.Unstructured) (export, error) {
	var content struct {
		Spec struct {
			Resources []struct {
				Group string `json:"group"`
				Name  string `json:"name"`
			} `json:"resources"`
			PermissionClaims []publishedClaim `json:"permissionClaims"`
		} `json:"spec"`
		Status struct {
			IdentityHash string `json:"identityHash"`
		} `json:"status"`
	}
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &content)
	annotations := object.GetAnnotations()
	out := export{asked: newExportClaims(content.Spec.PermissionClaims, annotations, annotations[v1alpha1.AnnotationCluster])}
	for _, resource := range content.Spec.Resources {
		out.serves = append(out.serves, claimedAPI{resource.Group, resource.Name, content.Status.IdentityHash})
	}
	return out, err
}
