package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/test/testbed"
)

// kcp's garbage collector watches APIBindings in two versions, and knows each by the version in which it has seen it first. If a new
// child names its owner in the other one, the collector reads both again. That is chance, and lasts until kcp restarts.

const (
	// trialInstances tell these reads from others.
	trialInstances = 4
	// mostBindings is how often the chance is tried.
	mostBindings = 30
)

// isReread says whether the collector reads the children of the consumer's instances again.
func (b *bench) isReread(ctx context.Context, s *subject) (bool, error) {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	if err := errors.Join(s.watch(watching), b.calm(ctx)); err != nil {
		return false, err
	}
	before, err := b.bindingReads(ctx)
	if err != nil {
		return false, err
	}
	name := func(i int) string { return fmt.Sprint("trial", i) }
	_, err = together(0, trialInstances, 1, func(i int) error { return onceServed(func() error { return s.create(ctx, name(i)) }) })
	if err = errors.Join(err, b.calm(ctx)); err != nil {
		return false, err
	}
	after, err := b.bindingReads(ctx)
	if err != nil {
		return false, err
	}
	_, err = together(0, trialInstances, 1, func(i int) error { return s.deleteWhole(ctx, name(i)) })
	return after-before >= float64(trialInstances*s.children), err
}

// bindingReads counts the requests in kcp that have read one APIBinding.
func (b *bench) bindingReads(ctx context.Context) (reads float64, err error) {
	config, err := b.bed.Config(testbed.Admin)
	if err != nil {
		return 0, err
	}
	address, err := url.Parse(config.Host)
	if err != nil {
		return 0, err
	}
	address.Path = ""
	families, err := b.metrics(ctx, address.String())
	for _, metric := range families["apiserver_request_total"].GetMetric() {
		labels := map[string]string{}
		for _, label := range metric.GetLabel() {
			labels[label.GetName()] = label.GetValue()
		}
		if labels["verb"] == "GET" && labels["resource"] == apiBindings.Resource {
			reads += metric.GetCounter().GetValue()
		}
	}
	return reads, err
}

// bindWithoutRereads replaces the consumer's binding of a resource until the collector leaves its children alone, so that two test beds
// can be compared.
func (b *bench) bindWithoutRereads(ctx context.Context, resource schema.GroupVersionResource, s *subject) error {
	for range mostBindings {
		if is, err := b.isReread(ctx, s); !is || err != nil {
			return err
		}
		err := wait.PollUntilContextTimeout(ctx, pace, patience, true, func(ctx context.Context) (bool, error) {
			err := b.consumer.Resource(apiBindings).Delete(ctx, resource.Resource, metav1.DeleteOptions{})
			if apierrors.IsNotFound(err) {
				return true, nil
			}
			return false, err
		})
		if err = errors.Join(err, b.bind(ctx, testbed.Provider, testbed.Consumer, resource)); err != nil {
			return err
		}
	}
	return fmt.Errorf("kcp's garbage collector has read the children of %d bindings again", mostBindings)
}
