package server

import (
	"context"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/functions"
	"go.opendefense.cloud/krop/internal/kinds/hosts"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/controllers/blueprintloop"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/registry/kind"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// schemasFolder is where etcd has the schemas of the kinds that revisions were compiled against.
const schemasFolder = "schemas"

func openBlueprints(_ context.Context, h *home, store *kind.Store) (parts, error) {
	options, planes, publisher, bindings := h.config.Options, h.kcp.planes, h.kcp.publisher, h.kcp.bindings
	changes := followKinds(planes)
	previews := compose.New(plane.ForPreview(planes), bindings)
	previews.Functions, previews.Reservations = h.pipelines, h.storage.Values(reservationsFolder)
	previews.SharedHost = h.sharedHost
	storage, reconciler := blueprint.New(blueprint.Config{
		Export: h.export, Blueprints: store, Locks: h.locks, Catalog: h.catalog,
		Revisions: blueprint.NewRevisions(h.records(h.stores["GraphRevision"]), h.storage.Values(schemasFolder)),
		Compiler: &blueprint.Compiler{
			Schemas: blueprint.PlaneSchemas(planes), Claims: publisher.Claims, Origins: publisher.Origins,
			Installation: h.storage.Installation, Limits: options.Limits,
		},
		Instances: h.builder, Controller: gc.NewExports(h.instances, bindings), Previews: previews,
		Publisher: publisher, Routes: publisher, Consumers: bindings, Routing: h.kcp.routes, Rights: planes, Hosts: planes, SharedHost: h.sharedHost, Changes: changes,
		Orphans: h.orphans, GracePeriod: options.ProviderGracePeriod, Events: h.events, Policies: h.policies, Functions: h.functions,
		DefaultInstances: h.defaults, Replicas: h.leases,
	})
	controller := blueprintloop.New(blueprintloop.Config{Queue: h.blueprints, Reconciler: reconciler, Kinds: changes, Resync: options.Resync})
	return parts{
		storage: storage, status: registry.NewStatusREST(storage),
		run: func(ctx context.Context) error { return controller.Run(ctx, h.records(store).ListerWatcher()) },
	}, nil
}

// openReadOnly is for a kind that only krop writes.
func openReadOnly(_ context.Context, _ *home, store *kind.Store) (parts, error) {
	return parts{storage: registry.NewReadOnlyREST(store)}, nil
}

// openOrphans reads all records before anything can be recorded.
func openOrphans(ctx context.Context, h *home, store *kind.Store) (parts, error) {
	return parts{storage: orphan.NewREST(h.orphans, store, h.export.Cluster)}, h.orphans.Open(ctx, store, h.records(store))
}

func openReleasedChildren(_ context.Context, h *home, store *kind.Store) (parts, error) {
	return parts{storage: h.released.Open(store, h.export.Cluster), run: h.released.Run}, nil
}

func openHosts(ctx context.Context, h *home, store *kind.Store) (parts, error) {
	users := &hosts.Users{
		Blueprints: h.records(h.stores["ResourceGraphDefinition"]), Catalog: h.catalog, Orphans: h.orphans,
		Functions:  kinds.NewObjects[v1alpha1.Function](h.runtime, h.stores["Function"]),
		Operations: kinds.NewObjects[v1alpha1.Operation](h.runtime, h.stores["Operation"]),
	}
	return reconciled(h.hosts.Open(ctx, store, users), h.hosts.Run), nil
}

func openFunctions(ctx context.Context, h *home, store *kind.Store) (parts, error) {
	users := functions.Users{
		Blueprints: h.records(h.stores["ResourceGraphDefinition"]), Revisions: h.records(h.stores["GraphRevision"]), Operations: h.records(h.stores["Operation"]),
	}
	return reconciled(h.functions.Open(ctx, store, users), h.functions.Run), nil
}

// openUsages begins to follow who has bound the kind before any instance can be deleted.
func openUsages(ctx context.Context, h *home, _ *kind.Store) (parts, error) {
	protection.FollowUsages(ctx, h.kcp.bindings, h.export.Cluster)
	return parts{}, ctx.Err()
}
