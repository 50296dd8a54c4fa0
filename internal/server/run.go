// Package server assembles krop from its parts, and runs it. OwnKinds is the table of the kinds that krop itself defines.
package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/leases"
	"go.opendefense.cloud/krop/pkg/version"
)

// Run runs krop until ctx ends. It opens the storage, connects to kcp, and then runs the server and the controllers. It stops
// them in reverse order.
func Run(ctx context.Context, kinds []Kind, options *apiserver.Options) error {
	build := version.Get()
	klog.FromContext(ctx).Info("starting krop", "version", build.Version, "commit", build.Commit, "go", build.Go)
	config, err := options.Config()
	if err != nil {
		return err
	}
	storage, err := OpenStorage(ctx, options.Etcd)
	if err != nil {
		return fmt.Errorf("storage: %w", err)
	}
	defer storage.Close()
	kcp, err := connect(config.Kcp, config.Host, config.Options)
	if err != nil {
		return fmt.Errorf("kcp: %w", err)
	}
	defer kcp.bindings.Close()
	if err := kcp.publisher.LoadConsumerShards(ctx, storage.Values(consumerShardsFolder)); err != nil {
		return fmt.Errorf("storage: %w", err)
	}
	if kcp.planes, err = kcp.planes.WithPinnedHost(storage.Values(plane.HostPinFolder)); err != nil {
		return err
	}
	krop, err := assemble(ctx, config, storage, kcp)
	if err != nil {
		return err
	}
	server, err := config.New(krop.dependencies())
	if err != nil {
		return err
	}
	return krop.run(ctx, server, kinds)
}

// run runs the server and the controllers. If one of them ends, all others end too.
func (k *krop) run(ctx context.Context, server *apiserver.Server, kinds []Kind) error {
	(*leases.Leases)(k.leases).CountReplicas(k.kcp.seats.SetReplicas)
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return server.Run(ctx) })
	running.Go(func() error { k.onceLoaded(ctx, k.instances.Run); return nil })
	running.Go(func() error { k.leases.Run(ctx); return nil })
	running.Go(func() error { k.index.Run(ctx); return nil })
	running.Go(func() error { k.memory.Run(ctx); return nil })
	running.Go(func() error { k.followRecords(ctx); return nil })
	running.Go(func() error { k.followAddresses(ctx); return nil })
	running.Go(func() error { k.takeBackups(ctx); return nil })
	running.Go(func() error { k.paths.Run(ctx, k.instances.MayHaveInstancesIn); return nil })
	running.Go(func() error { k.events.Run(ctx); return nil })
	running.Go(func() error { return ignoreEnd(ctx, k.serveOwnKinds(ctx, kinds)) })
	running.Go(func() error { return endOf(ctx, k.storage.failed()) })
	running.Go(func() error { return k.storage.endOfData(ctx) })
	running.Go(func() error { return ignoreEnd(ctx, k.logRouting(ctx)) })
	running.Go(func() error { return ignoreEnd(ctx, k.kcp.routes.Run(ctx, k.servedResource)) })
	running.Go(func() error { k.kcp.logProblems(ctx); return nil })
	running.Go(func() error { k.kcp.planes.OnHostReturn(ctx, k.instances.HostReturned); return nil })
	running.Go(func() error { k.onceLoaded(ctx, k.names.Run); return nil })
	running.Go(func() error { k.onceLoaded(ctx, k.defaults.Run); return nil })
	err := running.Wait()
	stopCaches(k.catalog)
	return err
}

// onceLoaded runs a controller once krop serves its own kinds and all blueprints. The first passes over all instances would delay
// that, and find kinds missing.
func (k *krop) onceLoaded(ctx context.Context, run func(context.Context)) {
	select {
	case <-k.blueprints.Loaded():
		run(ctx)
	case <-ctx.Done():
	}
}

// routingPeriod leaves a start the time that it usually takes before the log says what is missing.
const routingPeriod = 15 * time.Second

// logRouting logs why requests don't arrive, until the first one does. Pods are ready without that, since requests arrive only
// once they are.
func (k *krop) logRouting(ctx context.Context) error {
	return wait.PollUntilContextCancel(ctx, routingPeriod, false, func(ctx context.Context) (bool, error) {
		err := k.kcp.publisher.ProveRouting(ctx)
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "waiting for kcp to send requests to krop")
		}
		return err == nil, nil
	})
}

// endOf waits until an embedded etcd stops, and returns an error then, since krop can't store anything without it. The channel has
// the reason, if there is one.
func endOf(ctx context.Context, failed <-chan error) error {
	select {
	case err := <-failed:
		if err == nil {
			err = errors.New("it has stopped")
		}
		return fmt.Errorf("embedded etcd: %w", err)
	case <-ctx.Done():
		return nil
	}
}

// stopCaches ends the watches of etcd that the watch caches hold. Left open until the client closes,
// each would be reported as an error, and would keep an embedded etcd from stopping for seconds.
func stopCaches(catalog *registry.Catalog) {
	var stopping sync.WaitGroup
	catalog.Range(func(served *registry.Served) bool {
		for _, each := range served.All() {
			stopping.Go(each.Records.Destroy)
		}
		return true
	})
	stopping.Wait()
}

// ignoreEnd drops the error of something that ended because it was told to.
func ignoreEnd(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return nil
	}
	return err
}
