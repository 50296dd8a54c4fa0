package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// claimsPerTurn are few, since the provider takes seconds for each.
	claimsPerTurn = 5

	claimManifest = `{"apiVersion": "example.org/v1alpha1", "kind": "SQLDatabase", "metadata": {"name": %[1]q},
		"spec": {"region": "north", "writeConnectionSecretToRef": {"name": %[1]q}}}`
	// The others' managed resources are paused, or the provider's polls would grow with their number.
	managedManifest = `{"apiVersion": "sql.example.com/v1", "kind": %[1]q, "spec": {"forProvider": %[2]s},
		"metadata": {"name": %[3]q, "annotations": {"crossplane.io/external-name": %[3]q, "crossplane.io/paused": "true"}}}`
)

var (
	sqlDatabases = schema.GroupVersionResource{Group: "example.org", Version: "v1alpha1", Resource: "sqldatabases"}

	// managedKinds are those that a claim composes, each with a valid spec.forProvider.
	managedKinds = map[string]string{
		"Database": `{"region": "north"}`,
		"User":     `{"region": "north"}`,
		"Grant":    `{"region": "north", "privilege": "read"}`,
	}
)

// claimant orders the claim of examples/crossplane-claim, on a test bed of its own.
type claimant struct {
	*bench
	claims dynamic.ResourceInterface
	seen   *observer
	cycles sample
}

// importedClaims compares a claim's create and deletion among the managed resources of few and of many others.
func importedClaims(ctx context.Context, much size) ([]result, error) {
	much.port = 0
	return withClaimant(ctx, much, much.claims.small, func(small *claimant) ([]result, error) {
		return withClaimant(ctx, much, much.claims.large, func(large *claimant) ([]result, error) {
			if err := takeTurns(ctx, much, small, large, (*claimant).takeTurn); err != nil {
				return nil, err
			}
			report("An imported claim's create and deletion (p50 and p99 are without the wait for Ready)", &large.cycles, &small.cycles)
			return []result{much.claims.label(large.cycles.against(&small.cycles, "claims", steadyAim, p50))}, nil
		})
	})
}

func withClaimant(ctx context.Context, much size, others int, do func(*claimant) ([]result, error)) ([]result, error) {
	return onBed(ctx, much, testbed.Options{Workloads: true, ManagedResources: true}, func(b *bench) ([]result, error) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		c := &claimant{bench: b, claims: b.consumer.Resource(sqlDatabases).Namespace(namespace)}
		c.cycles.what = fmt.Sprint("claim among ", others)
		if err := errors.Join(c.offerClaim(ctx), c.addOthers(ctx, others)); err != nil {
			return nil, err
		}
		if err := c.warmUp(ctx); err != nil {
			return nil, err
		}
		return do(c)
	})
}

func (c *claimant) offerClaim(ctx context.Context) error {
	function, err := c.bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.PatchAndTransform})
	if err != nil {
		return err
	}
	if err := c.bed.Apply(ctx, testbed.Provider, function.Manifest("patch-and-transform")); err != nil {
		return err
	}
	provider := c.bed.Kubectl(testbed.Provider)
	imported, err := provider.Run(ctx, "krop", "import", "-f", "examples/crossplane-claim", "--schemas", "bin/"+testbed.ManagedCRDs)
	if err != nil {
		return err
	}
	if _, err := provider.Apply(ctx, imported.Stdout); err != nil {
		return err
	}
	name := sqlDatabases.GroupResource().String()
	return c.bed.Bind(ctx, testbed.Consumer, name, name)
}

// addOthers puts the managed resources of so many claims on the host, and waits until the provider has seen them.
func (c *claimant) addOthers(ctx context.Context, count int) error {
	host, err := c.client(testbed.Host)
	if err != nil {
		return err
	}
	wait := []string{"wait", "--for=condition=Synced=False", "--timeout=" + patience.String()}
	for kind, parameters := range managedKinds {
		resource := schema.GroupVersionResource{Group: "sql.example.com", Version: "v1", Resource: strings.ToLower(kind) + "s"}
		all := stock{add: func(ctx context.Context, i int) error {
			return createFromJSON(ctx, host.Resource(resource), fmt.Sprintf(managedManifest, kind, parameters, stockName(i)))
		}}
		if err := all.ensure(ctx, count); err != nil {
			return err
		}
		wait = append(wait, resource.GroupResource().String()+"/"+stockName(count-1))
	}
	_, err = c.bed.Kubectl(testbed.Host).Run(ctx, wait...)
	return err
}

// warmUp leaves one claim, so that krop keeps its watches between the others. Its own watch ends with ctx.
func (c *claimant) warmUp(ctx context.Context) error {
	err := onceServed(func() error { return c.order(ctx, "stays") })
	if err != nil {
		return err
	}
	if c.seen, err = observe(ctx, c.claims); err != nil {
		return err
	}
	_, err = c.orderAndDelete(ctx, "warm")
	return errors.Join(err, c.calm(ctx))
}

func (c *claimant) takeTurn(ctx context.Context, _ size, round int) error {
	return c.measure(&c.cycles, func() (durations []time.Duration, _ error) {
		for i := range claimsPerTurn {
			took, err := c.orderAndDelete(ctx, fmt.Sprintf("claim-%d-%d", round, i))
			if err != nil {
				return nil, err
			}
			durations = append(durations, took)
		}
		return durations, nil
	})
}

// orderAndDelete does not count the time from the create's answer until Ready. That is the provider's timers, which would hide krop's work.
func (c *claimant) orderAndDelete(ctx context.Context, name string) (time.Duration, error) {
	began := time.Now()
	if err := c.order(ctx, name); err != nil {
		return 0, err
	}
	ordering := time.Since(began)
	if err := c.seen.await(isReady, name); err != nil {
		return 0, err
	}
	began = time.Now()
	if err := c.claims.Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return 0, err
	}
	err := c.seen.await(isGone, name)
	return ordering + time.Since(began), err
}

func (c *claimant) order(ctx context.Context, name string) error {
	return createFromJSON(ctx, c.claims, fmt.Sprintf(claimManifest, name))
}

func createFromJSON(ctx context.Context, objects dynamic.ResourceInterface, manifest string) error {
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON([]byte(manifest)); err != nil {
		return err
	}
	_, err := objects.Create(ctx, object, metav1.CreateOptions{})
	return err
}
