package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed produced.yaml
var producedBlueprint string

var products = bares.GroupVersion().WithResource("products")

// functionTTL is that of function-go-templating's answers.
const functionTTL = time.Minute

// functions has servers of its own: its instances call their function once per ttl, which the other measures would count.
func functions(ctx context.Context, much size) (results []result, err error) {
	ended := withServers(ctx, much, func(b *bench) {
		var function *testbed.Function
		if function, err = b.offerProducts(ctx); err != nil {
			return
		}
		if results, err = b.producedCreates(ctx, much); err != nil {
			return
		}
		var idle []result
		idle, err = b.idleProducts(ctx, function, much)
		results = append(results, idle...)
	})
	return results, errors.Join(err, ended)
}

func (b *bench) offerProducts(ctx context.Context) (*testbed.Function, error) {
	function, err := b.bed.StartFunction(ctx, testbed.FunctionOptions{Program: testbed.GoTemplating})
	if err != nil {
		return nil, err
	}
	if err := b.bed.Apply(ctx, testbed.Provider, function.Manifest("templating")+separator+producedBlueprint); err != nil {
		return nil, err
	}
	return function, b.bed.Bind(ctx, testbed.Consumer, products.Resource, products.GroupResource().String())
}

// producedCreates compares five children from a function to the same five from templates. The function's own time counts.
func (b *bench) producedCreates(ctx context.Context, much size) ([]result, error) {
	samples, err := b.repeat(much.operations,
		operation{what: "instance with five produced children", do: func(i int) error {
			return create(ctx, b.consumer, products, instance("Product", fmt.Sprintf("product-%d", i)))
		}},
		b.createFives(ctx, "five"))
	if err != nil {
		return nil, err
	}
	report("Create with five children from function-go-templating", samples...)
	return []result{samples[0].against(samples[1], "functions", 1.3, p50)}, nil
}

// idleProducts counts the calls that the instances of producedCreates cause while nothing happens, and the objects that are written.
func (b *bench) idleProducts(ctx context.Context, function *testbed.Function, much size) ([]result, error) {
	function.Kill()
	if err := function.Start(ctx, testbed.CountingCalls()); err != nil {
		return nil, err
	}
	// In whole ttls, it doesn't matter when each instance's turn comes.
	ttls := max(1, int(much.rest/functionTTL))
	var calls [2]int
	var versions [2]map[types.UID]string
	for i, wait := range []time.Duration{settleTime, time.Duration(ttls) * functionTTL} {
		err := pause(ctx, wait)
		if err == nil {
			calls[i], err = function.Calls()
		}
		if err == nil {
			versions[i], err = b.versions(ctx, products, configMaps)
		}
		if err != nil {
			return nil, err
		}
	}
	var written float64
	for uid, version := range versions[1] {
		if versions[0][uid] != version {
			written++
		}
	}
	each := float64(calls[1]-calls[0]) / float64(warmUps+much.operations) / float64(ttls)
	return []result{
		newResult("functions-calls", 1, fmt.Sprintf("%.2f", each), atMost("1"), each),
		newResult("functions-writes", 0, fmt.Sprintf("%.0f", written), atMost("0"), written),
	}, nil
}

// versions has the resourceVersion of each of the consumer's objects of some kinds.
func (b *bench) versions(ctx context.Context, resources ...schema.GroupVersionResource) (map[types.UID]string, error) {
	versions := map[types.UID]string{}
	for _, resource := range resources {
		list, err := b.consumer.Resource(resource).Namespace(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		for _, object := range list.Items {
			versions[object.GetUID()] = object.GetResourceVersion()
		}
	}
	return versions, nil
}
