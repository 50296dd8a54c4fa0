package testbed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"text/template"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/test/poll"
)

const (
	// tenantTimeout is many times the seconds that kcp takes for a workspace or a binding.
	tenantTimeout = 2 * time.Minute
	// tenantPoll is small beside what kcp takes to make a new right known.
	tenantPoll = 100 * time.Millisecond
	// kcpVersion is the folder in manifests/provider for the kcp that the test bed runs.
	kcpVersion = "kcp-v0.32"
	// bindingName and cachedResourceName are those in manifests/provider.
	bindingName        = "krop.opendefense.cloud"
	cachedResourceName = "krop-endpoints"
	// sliceDefinitionFile is in manifests/provider of older checkouts.
	sliceDefinitionFile = "10-endpointslice-crd.yaml"
	// plainType is that of setup/plain-type.yaml.
	plainType = "plain"
)

var (
	workspaces      = schema.GroupVersionResource{Group: "tenancy.kcp.io", Version: "v1alpha1", Resource: "workspaces"}
	logicalClusters = schema.GroupVersionResource{Group: "core.kcp.io", Version: "v1alpha1", Resource: "logicalclusters"}
	bindings        = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha2", Resource: "apibindings"}
	cachedResources = schema.GroupVersionResource{Group: "cache.kcp.io", Version: "v1alpha1", Resource: "cachedresources"}
)

// addWorkspaces makes those that every test bed has.
func (b *Bed) addWorkspaces(ctx context.Context) error {
	if b.options.PlainWorkspaces {
		if err := b.applySetup(ctx, Admin, rootWorkspace, "plain-type.yaml", Admin); err != nil {
			return err
		}
	}
	all, ctx := errgroup.WithContext(ctx)
	for _, user := range []User{Provider, Consumer, Consumer2} {
		all.Go(func() error { return b.AddUser(ctx, user) })
	}
	return all.Wait()
}

// AddUser makes a workspace below root with a user of the same name as its administrator, and returns when the
// user can work there. What exists already is left alone.
func (b *Bed) AddUser(ctx context.Context, user User) error {
	b.say("setting up %s", user.Workspace())
	if err := b.issueUser(user); err != nil {
		return err
	}
	if err := b.applySetup(ctx, Admin, rootWorkspace, "workspace.yaml", user); err != nil {
		return err
	}
	if err := b.Await(ctx, Admin, workspaces, string(user), phaseIs("Ready")); err != nil {
		return err
	}
	if err := b.applySetup(ctx, Admin, user.Workspace(), "owner.yaml", user); err != nil {
		return err
	}
	return b.awaitPath(ctx, user, "/api/v1/namespaces")
}

func (b *Bed) workspaceType(user User) string {
	if b.options.PlainWorkspaces && !slices.Contains([]User{Provider, Consumer, Consumer2, Host, kropUser}, user) {
		return plainType
	}
	return "universal"
}

// PrepareProvider applies manifests/provider as a provider does, and returns when the provider can publish.
func (b *Bed) PrepareProvider(ctx context.Context, provider User) error {
	b.say("preparing %s with manifests/provider", provider.Workspace())
	if err := b.bindTopology(ctx, provider); err != nil {
		return err
	}
	folder := filepath.Join(b.options.Checkout, manifests.ProviderFolder)
	apply := []string{"apply", "-f", folder}
	if forVersion := filepath.Join(folder, kcpVersion); exists(forVersion) { // only in some older checkouts
		apply = append(apply, "-f", forVersion)
	}
	if _, err := b.Kubectl(provider).Run(ctx, apply...); err != nil {
		return err
	}
	if !exists(filepath.Join(folder, "20-partition.yaml")) { // the oldest manifests have a cached resource instead
		if err := b.Await(ctx, provider, cachedResources, cachedResourceName, phaseIs("Ready")); err != nil {
			return err
		}
	}
	// A folder may be started again, and kcp never serves a CRD that was not established when it stopped.
	if exists(filepath.Join(folder, sliceDefinitionFile)) {
		if err := b.awaitPath(ctx, provider, "/apis/endpoints.krop.opendefense.cloud/v1alpha1/blueprintendpointslices"); err != nil {
			return err
		}
	}
	return b.AwaitBound(ctx, provider, bindingName)
}

// AddProvider adds a user who can publish, and whose APIs Consumer may bind.
func (b *Bed) AddProvider(ctx context.Context, provider User) error {
	if err := b.AddUser(ctx, provider); err != nil {
		return err
	}
	if err := b.PrepareProvider(ctx, provider); err != nil {
		return err
	}
	return b.AllowBinding(ctx, provider, Consumer)
}

// bindTopology gives a plain workspace the API that manifests/provider needs.
func (b *Bed) bindTopology(ctx context.Context, provider User) error {
	if b.workspaceType(provider) != plainType {
		return nil
	}
	if err := b.applySetup(ctx, Admin, provider.Workspace(), "topology.yaml", provider); err != nil {
		return err
	}
	return b.AwaitBound(ctx, provider, "topology.kcp.io")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// AllowBinding lets a consumer bind every export of a provider.
func (b *Bed) AllowBinding(ctx context.Context, provider, consumer User) error {
	return b.applySetup(ctx, provider, provider.Workspace(), "bind.yaml", consumer)
}

// prepareTenants does as provider what the demo's story begins with.
func (b *Bed) prepareTenants(ctx context.Context) error {
	for _, consumer := range []User{Consumer, Consumer2} {
		if err := b.AllowBinding(ctx, Provider, consumer); err != nil {
			return err
		}
	}
	if b.options.WithoutKrop {
		return nil
	}
	return b.PrepareProvider(ctx, Provider)
}

// Cluster is the logical cluster of a user's workspace, by which krop knows it.
func (b *Bed) Cluster(ctx context.Context, user User) (string, error) {
	client, err := b.client(user, user.Workspace())
	if err != nil {
		return "", err
	}
	cluster, err := client.Resource(logicalClusters).Get(ctx, "cluster", metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("logical cluster of %s: %w", user, err)
	}
	return logicalcluster.From(cluster).String(), nil
}

// applySetup applies one of the files in setup to a workspace.
func (b *Bed) applySetup(ctx context.Context, as User, workspace, name string, user User) error {
	parsed, err := template.ParseFS(setup, "setup/"+name)
	if err != nil {
		return fmt.Errorf("set up %s: %w", name, err)
	}
	var manifests bytes.Buffer
	if err := parsed.Execute(&manifests, map[string]string{"User": string(user), "Shard": b.Placement(user), "Type": b.workspaceType(user)}); err != nil {
		return fmt.Errorf("set up %s: %w", name, err)
	}
	client, err := b.client(as, workspace)
	if err != nil {
		return err
	}
	return apply(ctx, client, &manifests)
}

// awaitPath waits until a user can get a path in their workspace: kcp takes a moment to know a new right or API.
func (b *Bed) awaitPath(ctx context.Context, user User, path string) error {
	config, err := b.Config(user)
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return fmt.Errorf("client of %s: %w", user, err)
	}
	url := b.serverURL(user) + path
	err = poll.Within(tenantTimeout).Until(ctx, func() error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		return errors.Join(poll.Want(response.StatusCode == http.StatusOK, response.Status), response.Body.Close())
	})
	if err != nil {
		return fmt.Errorf("%s cannot get %s in %s: %w", user, path, user.Workspace(), err)
	}
	return nil
}
