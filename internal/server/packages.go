package server

import (
	"context"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiserver/pkg/registry/rest"

	"go.opendefense.cloud/krop/internal/kinds/packages"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// openPackages needs the storages of the kinds that packages install, so its row comes after theirs.
func openPackages(_ context.Context, h *home, store *kind.Store) (parts, error) {
	options, planes := h.config.Options, h.kcp.planes
	allowed, err := dialer.Parse(options.AllowedAddresses)
	if err != nil {
		return parts{}, err
	}
	proxy, err := dialer.ParseProxy(options.RegistryProxy, options.RegistryProxyLoginFile, options.RegistryNoProxy)
	if err != nil {
		return parts{}, err
	}
	installable := map[string]packages.Installable{}
	for _, name := range []string{"Function", "ResourceGraphDefinition", "Operation"} {
		storage, isOpen := h.storages[name].(rest.StandardStorage)
		if !isOpen {
			return parts{}, fmt.Errorf("its row must come after that of %s", name)
		}
		installable[name] = packages.Installable{Kind: h.stores[name].Kind, Storage: storage, Records: h.records(h.stores[name])}
	}
	controller := packages.New(packages.Config{
		Runtime: h.runtime, Store: store, Revisions: h.records(h.stores["GraphRevision"]),
		Contents:    h.storage.Blobs(h.export.Cluster, v1alpha1.GroupVersion.WithResource(v1alpha1.PackageContents).GroupResource()),
		Installable: installable, Instances: h.countInstances, Planes: planes, Allowed: allowed, Proxy: proxy, AssumeFunction: h.functions.Assume,
		OwnUser: func(ctx context.Context, provider logicalcluster.Name, target v1alpha1.Target, host v1alpha1.HostKey) (string, error) {
			return planes.On(host).User(ctx, target, v1alpha1.ExportKey{Cluster: provider})
		},
		Discover: func(ctx context.Context, provider logicalcluster.Name) (packages.Discovery, error) {
			return planes.Schemas(ctx, v1alpha1.TargetProvider, v1alpha1.ExportKey{Cluster: provider})
		},
	})
	return reconciled(controller.REST(), controller.Run), nil
}

// countInstances is 0 for a blueprint that has no storage here. The deletion of a blueprint counts again.
func (h *home) countInstances(ctx context.Context, export v1alpha1.ExportKey) (int, error) {
	if served := h.catalog.Storage(export); served != nil {
		instances, err := served.Records.List(ctx)
		return len(instances), err
	}
	if h.catalog.Loading(export) {
		return 0, registry.TryAgain("the blueprints are still being loaded")
	}
	return 0, nil
}
