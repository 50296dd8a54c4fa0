package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"time"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// wrongFor gives krop time to try several times.
const wrongFor = 10 * time.Second

// wrongHost puts an empty cluster at the host's address, under a krop that runs or before one starts. Consumers go on meanwhile.
func (r *run) wrongHost(random *rand.Rand) []step {
	swap := r.swapHost
	if random.IntN(2) == 0 {
		r.say("krop will start with the wrong host")
		swap = whileDown(swap, r.krops)
	}
	write := r.forAll([]key{changed, newer}, func(ctx context.Context, c *consumer, k key) error {
		r.send(ctx, c, applyText, k) // it may be rejected
		return nil
	})
	drop := r.forAll([]key{dropped}, func(ctx context.Context, c *consumer, k key) error { return r.send(ctx, c, remove, k).err })
	swapBack := whileDown(func(context.Context) error { return nil }, []*keeper{r.host})
	return []step{swap, drop, write, r.hostStaysEmpty, swapBack, r.applies(changed, newer)}
}

// swapHost starts the host's API server on other keys of its etcd, and gives krop its rights there.
func (r *run) swapHost(ctx context.Context) error {
	checkout, err := process.Checkout()
	if err != nil {
		return err
	}
	r.host.hold(r.host.Kill)
	if err := r.host.Start(ctx, testbed.WithFlags("--etcd-prefix=/another")); err != nil {
		return err
	}
	if _, err := r.bed.Kubectl(testbed.Host).Run(ctx, "apply", "-f", filepath.Join(checkout, manifests.HostFolder)); err != nil {
		return err
	}
	return r.grantCurrent(ctx)
}

func (r *run) hostStaysEmpty(ctx context.Context) error {
	sleep(ctx, wrongFor)
	children, err := plane{"the wrong host", r.onHost}.children(ctx)
	if len(children) > 0 {
		return fmt.Errorf("krop has written %v", children)
	}
	return err
}
