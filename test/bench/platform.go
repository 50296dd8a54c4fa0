package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// shortMemories is longer than krop remembers a namespace, its quotas and its setup. A workspace with few instances never gains by these.
	shortMemories = 65 * time.Second
	// orderAim is how many times the time by hand an order may take.
	orderAim = 8
	// orderCalls is how many requests it may take. Replicas take two more.
	orderCalls = 11

	ingressManifest = `{"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": %[1]q}, "spec": {"rules": [{"host": "%[1]s.example.org"}]}}`
	engineManifest  = `{"apiVersion": "operator.example.org/v1", "kind": "Engine", "metadata": {"name": %q}, "spec": {"text": "some text"}}`
)

var (
	ingresses = schema.GroupVersionResource{Group: "networking.k8s.io", Version: "v1", Resource: "ingresses"}
	engines   = schema.GroupVersionResource{Group: "operator.example.org", Version: "v1", Resource: "engines"}
)

// tenant is a workspace that has bound the API.
type tenant struct {
	client  dynamic.Interface
	cluster string
	// apps are those of the usual namespace.
	apps dynamic.ResourceInterface
	seen *observer
}

// platformBench has many workspaces whose instances have their children on the host.
type platformBench struct {
	*bench
	tenants                                      []tenant
	orders, deletions, handOrders, handDeletions sample
	// calls are krop's, during the orders.
	calls float64
}

func newPlatformBench(b *bench, tenants int) (_ *platformBench, err error) {
	b.host, err = b.client(testbed.Host)
	return &platformBench{
		bench: b, tenants: make([]tenant, tenants), orders: sample{what: "order"}, deletions: sample{what: "deletion"},
		handOrders: sample{what: "the children by hand"}, handDeletions: sample{what: "their deletion by hand"},
	}, err
}

// platform compares orders and deletions with a client that writes the same children, and counts the requests of idle instances.
func platform(ctx context.Context, much size) ([]result, error) {
	return onPlatform(ctx, much, testbed.Options{Workloads: true}, func(p *platformBench) ([]result, error) {
		results := p.results("platform", orderAim, orderCalls)
		idle, err := p.countCalls(ctx, func() error { return pause(ctx, much.period) })
		if err != nil {
			return results, err
		}
		each := idle / float64(much.tenants)
		return append(results, newResult("platform-idle", noAim, fmt.Sprintf("%.1f in %s", each, much.period), "2 children", each/2)), nil
	})
}

// replicatedPlatform is platform with two replicas on an etcd cluster. It leaves idle instances to scalePlatform.
func replicatedPlatform(ctx context.Context, much size) ([]result, error) {
	return onPlatform(ctx, much, testbed.Options{Workloads: true, Replicated: true}, func(p *platformBench) ([]result, error) {
		return p.results("platform-replicated", noAim, orderCalls+2), nil // two cores give them no fair time
	})
}

// onPlatform takes all turns on a test bed of its own, before it calls finish.
func onPlatform(ctx context.Context, much size, options testbed.Options, finish func(*platformBench) ([]result, error)) ([]result, error) {
	return onBed(ctx, much, options, func(b *bench) ([]result, error) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		p, err := newPlatformBench(b, much.tenants)
		if err != nil {
			return nil, err
		}
		if err := p.furnish(ctx, much); err != nil {
			return nil, err
		}
		for round := range much.rounds {
			if err := p.takeTurn(ctx, round); err != nil {
				return nil, err
			}
		}
		report(fmt.Sprintf("One order in each of %d workspaces, among %d other Ingresses", much.tenants, much.ingresses),
			&p.orders, &p.handOrders, &p.deletions, &p.handDeletions)
		return finish(p)
	})
}

func (p *platformBench) results(name string, aim, calls float64) []result {
	perOrder := p.calls / float64(len(p.orders.whole().durations))
	return []result{
		p.orders.against(&p.handOrders, name, aim, p50),
		p.deletions.against(&p.handDeletions, name+"-deletion", noAim, p50),
		newResult(name+"-requests", calls/2, fmt.Sprintf("%.1f", perOrder), "2 by hand", perOrder/2),
	}
}

// furnish publishes the API, and orders one instance that stays in each workspace. Their watches end with ctx.
func (p *platformBench) furnish(ctx context.Context, much size) error {
	others := stock{add: func(ctx context.Context, i int) error {
		return createFromJSON(ctx, p.host.Resource(ingresses).Namespace(namespace), fmt.Sprintf(ingressManifest, stockName(i)))
	}}
	if err := errors.Join(p.offerApps(ctx), others.ensure(ctx, much.ingresses)); err != nil {
		return err
	}
	workspaces := stock{add: func(ctx context.Context, i int) (err error) {
		if err := p.addTenant(ctx, i, testbed.RootShard); err != nil {
			return err
		}
		added := &p.tenants[i]
		if err := onceServed(func() error { return create(ctx, added.client, apps, instance("App", fmt.Sprint("stays-", i))) }); err != nil {
			return err
		}
		added.seen, err = observe(ctx, added.apps)
		return err
	}}
	return workspaces.ensure(ctx, much.tenants)
}

func (p *platformBench) addTenant(ctx context.Context, i int, shard string) error {
	user := testbed.User(fmt.Sprint("tenant-", i))
	if err := p.bed.AddUserOn(ctx, user, shard); err != nil {
		return err
	}
	client, err := p.client(user)
	if err := errors.Join(err, p.bind(ctx, testbed.Provider, user, apps)); err != nil {
		return err
	}
	cluster, err := p.bed.Cluster(ctx, user)
	p.tenants[i] = tenant{client: client, cluster: cluster, apps: client.Resource(apps).Namespace(namespace)}
	return err
}

func orderName(round, tenant int) string { return fmt.Sprintf("app-%d-%d", round, tenant) }

// takeTurn lets the servers calm down before each of its parts.
func (p *platformBench) takeTurn(ctx context.Context, round int) error {
	if err := pause(ctx, shortMemories); err != nil {
		return err
	}
	for _, take := range []func(context.Context, int) error{p.takeOrders, p.takeHandOrders, p.takeDeletions, p.takeHandDeletions} {
		if err := errors.Join(p.calm(ctx), take(ctx, round)); err != nil {
			return err
		}
	}
	return nil
}

// forEachTenant adds a turn to a sample.
func (p *platformBench) forEachTenant(s *sample, do func(i int) error) error {
	return p.measure(s, func() ([]time.Duration, error) { return together(0, len(p.tenants), 1, do) })
}

// takeOrders times each order until its answer.
func (p *platformBench) takeOrders(ctx context.Context, round int) error {
	calls, err := p.countCalls(ctx, func() error {
		return p.forEachTenant(&p.orders, func(i int) error {
			_, err := p.tenants[i].apps.Create(ctx, instance("App", orderName(round, i)), metav1.CreateOptions{})
			return err
		})
	})
	p.calls += calls
	return err
}

func (p *platformBench) takeHandOrders(ctx context.Context, round int) error {
	return p.forEachTenant(&p.handOrders, func(i int) error {
		return p.bothChildren(func(objects dynamic.ResourceInterface, manifest string) error {
			return createFromJSON(ctx, objects, fmt.Sprintf(manifest, "hand-"+orderName(round, i)))
		})
	})
}

// takeDeletions times each deletion until the instance is gone.
func (p *platformBench) takeDeletions(ctx context.Context, round int) error {
	return p.forEachTenant(&p.deletions, func(i int) error {
		if err := p.tenants[i].apps.Delete(ctx, orderName(round, i), metav1.DeleteOptions{}); err != nil {
			return err
		}
		return p.tenants[i].seen.await(isGone, orderName(round, i))
	})
}

func (p *platformBench) takeHandDeletions(ctx context.Context, round int) error {
	return p.forEachTenant(&p.handDeletions, func(i int) error {
		return p.bothChildren(func(objects dynamic.ResourceInterface, _ string) error {
			return objects.Delete(ctx, "hand-"+orderName(round, i), metav1.DeleteOptions{})
		})
	})
}

// bothChildren calls the host for the two kinds side by side.
func (p *platformBench) bothChildren(call func(objects dynamic.ResourceInterface, manifest string) error) error {
	var calls errgroup.Group
	calls.Go(func() error { return call(p.host.Resource(engines).Namespace(namespace), engineManifest) })
	calls.Go(func() error { return call(p.host.Resource(ingresses).Namespace(namespace), ingressManifest) })
	return calls.Wait()
}

// countCalls returns those of krop to all planes.
func (p *platformBench) countCalls(ctx context.Context, during func() error) (float64, error) {
	const calls = "krop_plane_calls_total"
	before, err := p.total(ctx, p.bed.Replicas(), calls)
	if err := errors.Join(err, during()); err != nil {
		return 0, err
	}
	after, err := p.total(ctx, p.bed.Replicas(), calls)
	return float64(after - before), err
}
