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

	ingressManifest = `{"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": %[1]q}, "spec": {"rules": [{"host": "%[1]s.example.org"}]}}`
	engineManifest  = `{"apiVersion": "operator.example.org/v1", "kind": "Engine", "metadata": {"name": %q}, "spec": {"text": "some text"}}`
)

var (
	ingresses = schema.GroupVersionResource{Group: "networking.k8s.io", Version: "v1", Resource: "ingresses"}
	engines   = schema.GroupVersionResource{Group: "operator.example.org", Version: "v1", Resource: "engines"}
)

// tenant is a workspace with one instance that stays.
type tenant struct {
	apps dynamic.ResourceInterface
	seen *observer
}

// platformBench has many workspaces with few instances, whose children are on the host.
type platformBench struct {
	*bench
	tenants                                      []tenant
	orders, deletions, handOrders, handDeletions sample
	// calls are krop's, during the orders.
	calls float64
}

// platform compares orders and deletions with a client that writes the same children, and counts the requests of idle instances.
func platform(ctx context.Context, much size) ([]result, error) {
	return onBed(ctx, much, testbed.Options{Workloads: true}, func(b *bench) ([]result, error) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		p := &platformBench{
			bench: b, tenants: make([]tenant, much.tenants), orders: sample{what: "order"}, deletions: sample{what: "deletion"},
			handOrders: sample{what: "the children by hand"}, handDeletions: sample{what: "their deletion by hand"},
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
		idle, err := p.countCalls(ctx, func() error { return pause(ctx, much.period) })
		perOrder, perInstance := p.calls/float64(much.rounds*much.tenants), idle/float64(much.tenants)
		return []result{
			p.orders.against(&p.handOrders, "platform", noAim, p50),
			p.deletions.against(&p.handDeletions, "platform-deletion", noAim, p50),
			newResult("platform-requests", noAim, fmt.Sprintf("%.1f", perOrder), "2 by hand", perOrder/2),
			newResult("platform-idle", noAim, fmt.Sprintf("%.1f in %s", perInstance, much.period), "2 children", perInstance/2),
		}, err
	})
}

// furnish publishes the API, and orders the instances that stay. Their watches end with ctx.
func (p *platformBench) furnish(ctx context.Context, much size) (err error) {
	if p.host, err = p.client(testbed.Host); err != nil {
		return err
	}
	others := stock{add: func(ctx context.Context, i int) error {
		return createFromJSON(ctx, p.host.Resource(ingresses).Namespace(namespace), fmt.Sprintf(ingressManifest, stockName(i)))
	}}
	if err := errors.Join(p.offerApps(ctx), others.ensure(ctx, much.ingresses)); err != nil {
		return err
	}
	workspaces := stock{add: p.addTenant}
	return workspaces.ensure(ctx, much.tenants)
}

func (p *platformBench) addTenant(ctx context.Context, i int) error {
	user := testbed.User(fmt.Sprint("tenant-", i))
	if err := p.bed.AddUser(ctx, user); err != nil {
		return err
	}
	client, err := p.client(user)
	if err := errors.Join(err, p.bind(ctx, testbed.Provider, user, apps)); err != nil {
		return err
	}
	if err := onceServed(func() error { return create(ctx, client, apps, instance("App", fmt.Sprint("stays-", i))) }); err != nil {
		return err
	}
	p.tenants[i].apps = client.Resource(apps).Namespace(namespace)
	p.tenants[i].seen, err = observe(ctx, p.tenants[i].apps)
	return err
}

// takeTurn times an order until its answer, and a deletion until the instance is gone.
func (p *platformBench) takeTurn(ctx context.Context, round int) error {
	name := func(i int) string { return fmt.Sprintf("app-%d-%d", round, i) }
	each := func(s *sample, do func(i int) error) error {
		return errors.Join(p.calm(ctx), p.measure(s, func() ([]time.Duration, error) { return together(0, len(p.tenants), 1, do) }))
	}
	if err := pause(ctx, shortMemories); err != nil {
		return err
	}
	calls, err := p.countCalls(ctx, func() error {
		return each(&p.orders, func(i int) error {
			_, err := p.tenants[i].apps.Create(ctx, instance("App", name(i)), metav1.CreateOptions{})
			return err
		})
	})
	p.calls += calls
	if err != nil {
		return err
	}
	return errors.Join(
		each(&p.handOrders, func(i int) error {
			return p.bothChildren(func(objects dynamic.ResourceInterface, manifest string) error {
				return createFromJSON(ctx, objects, fmt.Sprintf(manifest, "hand-"+name(i)))
			})
		}),
		each(&p.deletions, func(i int) error {
			if err := p.tenants[i].apps.Delete(ctx, name(i), metav1.DeleteOptions{}); err != nil {
				return err
			}
			return p.tenants[i].seen.await(isGone, name(i))
		}),
		each(&p.handDeletions, func(i int) error {
			return p.bothChildren(func(objects dynamic.ResourceInterface, _ string) error {
				return objects.Delete(ctx, "hand-"+name(i), metav1.DeleteOptions{})
			})
		}))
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
	before, err := p.metrics(ctx, p.bed.KropURL())
	if err := errors.Join(err, during()); err != nil {
		return 0, err
	}
	after, err := p.metrics(ctx, p.bed.KropURL())
	return float64(sum(after[calls]) - sum(before[calls])), err
}
