package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// The provider shares the root shard with krop's workspace and with one consumer.
	nearProvider              testbed.User = "near-provider"
	nearConsumer, farConsumer              = testbed.Consumer, testbed.Consumer2
	// pairWatches are those of bindings and of the one kind of children. pairGoroutines are what two informers may take.
	pairWatches, pairGoroutines = 2, 40
	// watchesOpen is the time in which krop opens the watches that a new instance needs.
	watchesOpen = 2 * time.Second
)

// shards measures on a test bed of its own, with two shards.
func shards(ctx context.Context, much size) (results []result, err error) {
	fmt.Println("\nStarting two shards of kcp and krop, in a temporary folder.")
	dir, err := os.MkdirTemp("", "krop-bench-") // with a folder, storage is flushed to disk
	if err != nil {
		return nil, fmt.Errorf("a folder for the test bed: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	bed, err := testbed.Start(ctx, testbed.Options{Dir: dir, Topology: testbed.Sharded, WithoutHost: true})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, bed.Stop()) }()
	b := &bench{bed: bed}
	if err := b.offerFives(ctx, max(much.pairs, growthSteps)); err != nil {
		return nil, err
	}
	for _, take := range []func(context.Context, size) ([]result, error){b.createsAcrossShards, b.pairCosts, b.farConsumerCosts} {
		more, err := take(ctx, much)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// fivesGroup is that of a copy of the blueprint with five children.
type fivesGroup string

func numberedGroup(i int) fivesGroup { return fivesGroup(fmt.Sprintf("copy%d.example.org", i)) }

// from adapts the document about fives to the copy.
func (g fivesGroup) from(documents string) string {
	for document := range strings.SplitSeq(documents, separator) {
		if strings.Contains(document, "{name: fives}") {
			return strings.NewReplacer("{name: fives}", "{name: "+g.name()+"}", fives.Group, string(g),
				testbed.Provider.Workspace(), nearProvider.Workspace()).Replace(document)
		}
	}
	return ""
}

func (g fivesGroup) name() string { return strings.ReplaceAll(string(g), ".", "-") }

func (g fivesGroup) create(ctx context.Context, client dynamic.Interface, name string) error {
	resource, object := fives, instance("Five", name)
	resource.Group = string(g)
	object.SetAPIVersion(resource.GroupVersion().String())
	return create(ctx, client, resource, object)
}

// offerFives publishes the copies from 0 to last. The near consumer uses them all, so that what an export costs by itself is paid.
func (b *bench) offerFives(ctx context.Context, last int) error {
	if err := b.bed.AddUser(ctx, nearProvider); err != nil {
		return err
	}
	if err := b.bed.PrepareProvider(ctx, nearProvider); err != nil {
		return err
	}
	_, err := together(0, last+1, stockClients, func(i int) error {
		group := numberedGroup(i)
		if err := b.bed.Apply(ctx, nearProvider, group.from(blueprints)); err != nil {
			return err
		}
		ready := func(object *unstructured.Unstructured) error { return testbed.ConditionIs(object, "Ready", "True") }
		if err := b.bed.Await(ctx, nearProvider, blueprint, group.name(), ready); err != nil {
			return err
		}
		return b.useFives(ctx, nearConsumer, group)
	})
	if err != nil {
		return err
	}
	return b.useFives(ctx, farConsumer, numberedGroup(0))
}

// useFives binds a copy, and creates an instance.
func (b *bench) useFives(ctx context.Context, consumer testbed.User, group fivesGroup) error {
	client, err := b.administrator(consumer.Workspace())
	if err != nil {
		return err
	}
	binding := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(group.from(bindings)), binding); err != nil {
		return fmt.Errorf("a binding: %w", err)
	}
	if err := retry.OnError(untilServed, notServedYet, func() error {
		_, err := client.Resource(apiBindings).Create(ctx, binding, metav1.CreateOptions{})
		return err
	}); err != nil {
		return err
	}
	return retry.OnError(untilServed, notServedYet, func() error { return group.create(ctx, client, group.name()) })
}

// createsAcrossShards compares a consumer on another shard than the provider's with one on the same.
func (b *bench) createsAcrossShards(ctx context.Context, much size) ([]result, error) {
	var operations []operation
	for _, consumer := range []testbed.User{farConsumer, nearConsumer} {
		client, err := b.administrator(consumer.Workspace())
		if err != nil {
			return nil, err
		}
		operations = append(operations, operation{what: "consumer on " + b.bed.Placement(consumer), do: func(i int) error {
			return numberedGroup(0).create(ctx, client, fmt.Sprint("five-", i))
		}})
	}
	before, err := b.footprint(ctx)
	if err != nil {
		return nil, err
	}
	samples, err := b.repeat(much.operations, operations...)
	if err != nil {
		return nil, err
	}
	report("Create with five consumer children, of a provider on root; CPU kcp is that of the root shard", samples...)
	after, err := b.footprint(ctx)
	each := after.since(before, float64(len(operations)*(warmUps+much.operations)))
	return []result{
		samples[0].against(samples[1], "shards", 1.2, p50),
		eachWithin([]footprint{each}, "shards-instances", consumerLimit, live, "%.0f KiB", kibi),
	}, err
}

// pairCosts measures exports that get their first consumer on the second shard.
func (b *bench) pairCosts(ctx context.Context, much size) ([]result, error) {
	each, err := b.growth(ctx, "pairs of export and shard", &stock{add: func(ctx context.Context, i int) error {
		defer time.Sleep(watchesOpen)
		return b.useFives(ctx, farConsumer, numberedGroup(i+1))
	}}, much.pairs)
	if err != nil {
		return nil, err
	}
	return []result{
		eachWithin(each, "shards-pairs", blueprintLimit, live, "%.0f KiB", kibi),
		eachWithin(each, "shards-pairs-watches", pairWatches, openWatches, "%.2f", 1),
		eachWithin(each, "shards-pairs-goroutines", pairGoroutines, goroutines, "%.2f", 1),
	}, nil
}

// farConsumerCosts measures more consumers of a pair that is in use.
func (b *bench) farConsumerCosts(ctx context.Context, much size) ([]result, error) {
	each, err := b.growth(ctx, "consumers on the second shard, with one instance of five children each", &stock{add: func(ctx context.Context, i int) error {
		defer time.Sleep(watchesOpen)
		consumer := testbed.User(fmt.Sprint("far-", i))
		if err := b.bed.AddUserOn(ctx, consumer, testbed.SecondShard); err != nil {
			return err
		}
		return b.useFives(ctx, consumer, numberedGroup(0))
	}}, much.far)
	if err != nil {
		return nil, err
	}
	return []result{
		eachWithin(each, "shards-consumers", consumerLimit, live, "%.0f KiB", kibi),
		eachWithin(each, "shards-consumers-watches", goroutineLimit, openWatches, "%.2f", 1),
		eachWithin(each, "shards-consumers-goroutines", goroutineLimit, goroutines, "%.2f", 1),
	}, nil
}

func openWatches(f footprint) float64 { return f.watches }

// countWatches counts those that krop has open at API servers, by the goroutine that client-go has for each.
func (b *bench) countWatches(ctx context.Context) (count float64, err error) {
	err = b.get(ctx, b.bed.KropURL()+"/debug/pprof/goroutine?debug=2", func(body io.Reader) error {
		stacks, err := io.ReadAll(body)
		count = float64(strings.Count(string(stacks), "watch.(*StreamWatcher).receive("))
		return err
	})
	if err == nil && count == 0 {
		err = errors.New("no goroutine of krop looks like a watch")
	}
	return count, err
}
