package main

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

// hoarder is a provider whose workspace has as many blueprints, Functions and Hosts as it may.
const hoarder testbed.User = "hoarder"

// series is numbered objects of a kind without namespaces.
type series struct {
	resource schema.GroupVersionResource
	object   func(number int) *unstructured.Unstructured
	// condition is true once the servers have finished with an object; empty if there is nothing to wait for.
	condition string
}

// excessiveCounts are one object more than a workspace may have. The Secret of the Functions and Hosts is missing, so krop connects to none.
func (b *bench) excessiveCounts(ctx context.Context) ([]excess, error) {
	if err := b.bed.AddProvider(ctx, hoarder); err != nil {
		return nil, err
	}
	absent := func() map[string]any { return map[string]any{"namespace": namespace, "name": "absent"} }
	ofBlueprints := series{resource: blueprint, condition: "Ready", object: func(i int) *unstructured.Unstructured {
		return rivalBlueprint(fmt.Sprint("blueprint", i), fieldsOf(1, "string"), nil)
	}}
	ofFunctions := series{resource: v1alpha1.GroupVersion.WithResource("functions"), object: func(i int) *unstructured.Unstructured {
		return ownObject("Function", fmt.Sprint("function", i), map[string]any{"address": b.bed.Krop.Address(), "tlsSecretRef": absent()})
	}}
	ofHosts := series{resource: v1alpha1.GroupVersion.WithResource("hosts"), object: func(i int) *unstructured.Unstructured {
		return ownObject("Host", fmt.Sprint("host", i), map[string]any{"kubeconfigSecretRef": absent()})
	}}
	all := []excess{
		ofBlueprints.next(budget.Blueprints, hoarder, budget.Blueprints.Default),
		ofFunctions.next(budget.Functions, hoarder, budget.Functions.Default),
		ofHosts.next(budget.Hosts, hoarder, budget.Hosts.Default),
	}
	return all, errors.Join(
		b.fill(ctx, hoarder, ofBlueprints, budget.Blueprints.Default),
		b.fill(ctx, hoarder, ofFunctions, budget.Functions.Default),
		b.fill(ctx, hoarder, ofHosts, budget.Hosts.Default))
}

// next is the object after the first count.
func (s series) next(bound *budget.Bound, user testbed.User, count int) excess {
	return excess{bound: bound, user: user, resource: s.resource, object: s.object(count)}
}

// fill creates the first objects of a series in a user's workspace.
func (b *bench) fill(ctx context.Context, user testbed.User, s series, count int) error {
	config, err := b.bed.Config(user)
	if err != nil {
		return err
	}
	config.WarningHandler = rest.NoWarnings{} // each missing Secret causes one
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	_, err = together(0, count, stockClients, func(i int) error {
		one := s.object(i)
		err := onceServed(func() error {
			_, err := client.Resource(s.resource).Create(ctx, one, metav1.CreateOptions{})
			return err
		})
		if err != nil || s.condition == "" {
			return err
		}
		return b.awaitCondition(ctx, user, s.resource, one.GetName(), s.condition)
	})
	return err
}
