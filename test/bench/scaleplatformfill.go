package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	instancesPerNamespace = 10
	// progressPause is the time between two lines about a long phase.
	progressPause = 30 * time.Second
)

var (
	namespaces = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}

	errFillTimeOver = errors.New("the time for the orders is over")
)

// namespaces is rounded up, and so is the number of instances.
func (s largeSize) namespaces() int {
	return (s.instances + instancesPerNamespace - 1) / instancesPerNamespace
}

// usedWorkspaces leaves out those that would stay empty.
func (s largeSize) usedWorkspaces() int { return min(s.workspaces, s.namespaces()) }

// place says where a namespace is. Workspaces take turns, so that they are equally full whenever the orders end.
func (s largeSize) place(number int) (workspace int, name string) {
	workspace = number % s.usedWorkspaces()
	if number == workspace {
		return workspace, namespace
	}
	return workspace, fmt.Sprint("team-", number/s.usedWorkspaces())
}

// addWorkspaces gives the host only the rights for workloads, and not their controllers, which would spend time on each namespace.
func (l *largePlatform) addWorkspaces(ctx context.Context) (err error) {
	if _, err := l.bed.Kubectl(testbed.Host).Run(ctx, "apply", "--recursive", "-f", manifests.HostFolder); err != nil {
		return err
	}
	if err := l.offerApps(ctx); err != nil {
		return err
	}
	if l.providerCluster, err = l.bed.Cluster(ctx, testbed.Provider); err != nil {
		return err
	}
	if l.shard, err = l.asShard(); err != nil {
		return err
	}
	shards := []string{testbed.RootShard, testbed.SecondShard}
	_, err = together(0, len(l.tenants), l.much.clients, func(i int) error { return l.addTenant(ctx, i, shards[i%len(shards)]) })
	return err
}

// fill orders all instances, and waits until they are reconciled.
func (l *largePlatform) fill(ctx context.Context) error {
	began := time.Now()
	var count atomic.Int64
	stop := printProgress(ctx, "instances", func(context.Context) (int, error) { return int(count.Load()), nil })
	_, err := together(0, l.much.large.namespaces(), l.much.clients, func(number int) error {
		if number >= len(l.tenants) && time.Since(began) > l.much.large.fillTime {
			return errFillTimeOver
		}
		return l.fillNamespace(ctx, number, &count)
	})
	stop()
	l.instances, l.filling = int(count.Load()), time.Since(began)
	if err != nil && !errors.Is(err, errFillTimeOver) {
		return err
	}
	size := fmt.Sprintf("%d in %d workspaces, in %s", l.instances, len(l.tenants), l.filling.Round(time.Second))
	l.add(newResult("instances", noAim, size, fmt.Sprint(l.much.large.instances, " wanted"), float64(l.instances)/float64(l.much.large.instances)))
	if err := l.awaitActive(ctx); err != nil {
		return err
	}
	if l.drifter, err = l.newDrifter(ctx); err == nil && len(l.drifter.children) != l.instances {
		err = fmt.Errorf("the host has %d Engines for %d instances", len(l.drifter.children), l.instances)
	}
	return err
}

// fillNamespace sends its orders to a replica as a shard does, which saves kcp's time.
func (l *largePlatform) fillNamespace(ctx context.Context, number int, count *atomic.Int64) error {
	workspace, name := l.much.large.place(number)
	owner, replicas := l.tenants[workspace], l.bed.Replicas()
	own := &unstructured.Unstructured{}
	own.SetGroupVersionKind(namespaces.GroupVersion().WithKind("Namespace"))
	own.SetName(name)
	if err := createPatiently(ctx, owner.client.Resource(namespaces), own); err != nil {
		return err
	}
	direct, err := l.directClient(ctx, replicas[number%len(replicas)], owner)
	if err != nil {
		return err
	}
	for i := range instancesPerNamespace {
		app := instance("App", stockName(number*instancesPerNamespace+i))
		app.SetNamespace(name)
		if err := createPatiently(ctx, direct.Resource(apps).Namespace(name), app); err != nil {
			return err
		}
		count.Add(1)
	}
	return nil
}

func (l *largePlatform) directClient(ctx context.Context, replica *testbed.Server, of tenant) (dynamic.Interface, error) {
	path, err := l.bed.ShardPath(ctx, fmt.Sprintf("%s/%s", l.providerCluster, apps.GroupResource()))
	if err != nil {
		return nil, err
	}
	config := rest.CopyConfig(l.shard)
	config.Host = fmt.Sprintf("%s%s/clusters/%s", urlOf(replica), path, of.cluster)
	return dynamic.NewForConfig(config)
}

// awaitActive waits until all instances are ready, and none waits to be reconciled.
func (l *largePlatform) awaitActive(ctx context.Context) error {
	var active int
	_, err := timeUntil(ctx, time.Now(), patienceFor(l.instances), func(ctx context.Context) (_ bool, err error) {
		if active, err = l.total(ctx, l.bed.Replicas()[:1], "krop_gc_instances", string(v1alpha1.SummaryActive)); err != nil {
			return false, err
		}
		_, waiting, err := l.passes(ctx, l.bed.Replicas())
		return active >= l.instances && waiting == 0, err
	})
	if err != nil {
		return fmt.Errorf("%d of %d instances are ready: %w", active, l.instances, err)
	}
	return nil
}

// printProgress prints a count and its rate, until stop.
func printProgress(ctx context.Context, what string, count func(context.Context) (int, error)) (stop func()) {
	began := time.Now()
	return inBackground(ctx, func(ctx context.Context) {
		for last := 0; pause(ctx, progressPause) == nil; {
			if now, err := count(ctx); err == nil {
				fmt.Printf("  %d %s after %.0f s, lately %.1f a second\n", now, what, time.Since(began).Seconds(), float64(now-last)/progressPause.Seconds())
				last = now
			}
		}
	})
}
