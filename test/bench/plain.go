package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// plainUser has a workspace without krop.
	plainUser testbed.User = "without-krop"
	// plainKind is that of watched.yaml.
	plainKind = "Bare"
)

// plainResources are custom resources that kcp serves itself. A load on them shows what any busy tenant costs its neighbours.
type plainResources struct {
	objects dynamic.ResourceInterface
	count   int
	// finished is how often all objects were edited.
	finished int
}

// plainResources creates the workspace, the kind and the objects, unless they exist.
func (b *bench) plainResources(ctx context.Context, count int) (*plainResources, error) {
	if err := b.bed.AddUser(ctx, plainUser); err != nil {
		return nil, err
	}
	client, err := b.client(plainUser)
	if err = errors.Join(err, b.bed.Apply(ctx, plainUser, watched)); err != nil {
		return nil, err
	}
	all := stock{add: func(ctx context.Context, i int) error {
		return onceServed(func() error { return create(ctx, client, bares, instance(plainKind, stockName(i))) })
	}}
	return &plainResources{objects: client.Resource(bares).Namespace(namespace), count: count}, all.ensure(ctx, count)
}

// edits changes all objects again and again, as a controller with so many workers would in rollouts.
func (p *plainResources) edits(workers int) load {
	return func(ctx context.Context) error {
		for {
			change := fmt.Appendf(nil, `{"spec":{"text":"%d"}}`, time.Now().UnixNano())
			_, err := together(0, p.count, workers, func(i int) error {
				_, err := p.objects.Patch(ctx, stockName(i), types.MergePatchType, change, metav1.PatchOptions{})
				return err
			})
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				return err
			}
			p.finished++
		}
	}
}
