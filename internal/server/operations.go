package server

import (
	"context"

	"golang.org/x/sync/errgroup"
	"k8s.io/utils/clock"

	"go.opendefense.cloud/krop/internal/kinds/operations"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// operationChangesFolder is where etcd has the last changes that have started runs, and the instances that still need one.
const operationChangesFolder = "operation-changes"

func openOperations(_ context.Context, h *home, store *kind.Store) (parts, error) {
	h.operations = operations.New(operations.Config{
		Export: h.export, Operations: store, Runs: h.stores["OperationRun"],
		StoredFunctions: h.records(h.stores["Function"]), StoredHosts: h.records(h.stores["Host"]),
		Storage: h.storage.Backend, Changes: h.storage.Values(operationChangesFolder),
		Catalog: h.catalog, Planes: h.kcp.planes, SharedHost: h.sharedHost, Claims: h.kcp.bindings, Functions: h.functions,
		Runtime: h.runtime, Paths: h.paths, Clock: clock.RealClock{},
	})
	h.kcp.publisher.SetOperations(h.operations)
	run := func(ctx context.Context) error {
		both, ctx := errgroup.WithContext(ctx)
		both.Go(func() error { return h.operations.Run(ctx) })
		both.Go(func() error { return h.operations.FollowConsumerKinds(ctx, h.blueprints.ExportChanged) })
		return both.Wait()
	}
	return reconciled(operations.NewREST(h.operations), run), nil
}

// openOperationRuns comes after openOperations.
func openOperationRuns(_ context.Context, h *home, _ *kind.Store) (parts, error) {
	return parts{storage: operations.NewRunREST(h.operations)}, nil
}
